// Command arakoon-sim runs the deterministic simulator: one seed, many seeds, a
// recorded schedule, or the table of injected bugs. Package sim describes a run.
//
// The exit status is one of:
//
//	0         no failure was found
//	2         incorrect usage
//	10        a safety property was violated
//	11        a liveness bound was exceeded
//	12        a run was not deterministic
//	13        no failure was found, but coverage was too low for a verdict
//	130, 143  interrupted, terminated
package main

import (
	"os"

	"github.com/openvstorage/arakoon-go/sim/cli"
)

func main() {
	os.Exit(cli.Main())
}
