// Package sys provides the operating system facilities that a node needs: a clock that keeps
// running during suspension (clock.go), memory and resource limits (memorylimit.go,
// processlimits.go), listening on ports that may be in use (ports.go), and non-blocking logging
// (asynclog.go).
package sys
