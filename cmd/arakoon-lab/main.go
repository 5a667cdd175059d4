// Command arakoon-lab tries arakoon as others meet it: real processes on loopback, under
// load, killed, attacked, measured. Each verb has a package, whose comment says
// what it does and what its last line means; package lab is what they share. Package
// outside isn't a verb, but tests (make outside).
//
// It exits with 0 when all is well, 1 when not, 2 when it is called wrongly, and 130 when
// it was interrupted. All nodes end with it, however it ends.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/alerts"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/attack"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/golden"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/lab"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/pictures"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/quickbench"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/torture"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/trial"
	"github.com/openvstorage/arakoon-go/cmd/arakoon-lab/watchers"
)

type verb struct {
	name, short string
	run         func(ctx context.Context, args []string) error
}

var verbs = []verb{
	{"alerts", "each alert rule fires in a real Prometheus, and ends after the repair", alerts.Run},
	{"attack", "hostile clients and peers, beside clients that must not notice", attack.Run},
	{"functions", "a build with one user function more is rolled in, under load that calls it", torture.Functions},
	{"golden", "the OCaml Arakoon's recorded traffic, answered byte for byte", golden.Run},
	{"heal", "disks lost under load, one after the other: each node votes again by itself", torture.Heal},
	{"members", "machines added, removed and replaced under load: no update refused", torture.Members},
	{"pictures", "the status page in Chromium while things go wrong; writes its pictures", pictures.Run},
	{"quickbench", "updates and reads per second, beside an echo of the same frames", quickbench.Run},
	{"tls", "each mistake of TLS in words; certificates rolled and TLS switched on under load", torture.TLS},
	{"torture", "nodes killed, stopped or replaced under load: nothing lost, nothing stale", torture.Run},
	{"trial", "what a node promises for years of use: ten million keys, catching up, ...", trial.Run},
	{"watch", "watchers beside writers while masters are killed: nothing missed, nothing twice", watchers.Run},
	{"watch-cost", "memory and processor time of idle watchers; updates beside one that never reads", watchers.Cost},
}

func main() {
	watchers.ServeIfNode()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:]))
}

// run runs a verb and returns the exit code.
func run(ctx context.Context, args []string) int {
	i := slices.IndexFunc(verbs, func(v verb) bool { return len(args) > 0 && v.name == args[0] })
	if i < 0 {
		fmt.Fprintln(os.Stderr, "usage: arakoon-lab VERB [flags]; each has --help")
		for _, v := range verbs {
			fmt.Fprintf(os.Stderr, "  %-11s %s\n", v.name, v.short)
		}
		return 2
	}
	err := verbs[i].run(ctx, args[1:])
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return 0
	case ctx.Err() != nil:
		err = errors.New("interrupted")
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", args[0], err)
	switch {
	case ctx.Err() != nil:
		return 130
	case errors.Is(err, lab.ErrUsage):
		return 2
	default:
		return 1
	}
}
