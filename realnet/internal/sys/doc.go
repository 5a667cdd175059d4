// Package sys is what a node needs of the machine that it runs on: a clock that goes on while
// the machine sleeps (clock.go), memory and file descriptors (memorylimit.go, processlimits.go),
// ports that somebody else may hold (ports.go), and a log whose reader may have stopped (asynclog.go).
package sys
