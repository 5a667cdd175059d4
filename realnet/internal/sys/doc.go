// Package sys provides the operating system facilities that a node needs.
//
// # Reading order
//
//	clock.go                          a clock that keeps running during suspension
//	clock_linux.go, clock_darwin.go   the choice of that clock on each system
//	memorylimit.go, processlimits.go  memory and resource limits
//	ports.go                          listening on ports that may be in use
//	asynclog.go                       non-blocking logging
package sys
