package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"
)

// random implements "mutate random". It tests a random sample of mutations, one per simulator run,
// and prints the check that detects each.
func random(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := parseCampaign(args)
	if err != nil {
		return err
	}
	changes, err := build()
	if err != nil {
		return err
	}
	drawn := c.draw(changes)
	fmt.Fprintf(os.Stderr, "testing %d of %d possible mutations\n", len(drawn), len(changes))
	var all []verdict
	err = c.run(ctx, drawn, func(v verdict) {
		all = append(all, v)
		if v.check == "" {
			fmt.Printf("%-27s %s\n", "survived", v.change)
		} else {
			fmt.Printf("%-21s %4.1fs %s\n", v.check, v.took.Seconds(), v.change)
		}
	})
	report(os.Stdout, all)
	return err
}

func parseCampaign(args []string) (*campaign, error) {
	c := &campaign{}
	flags := flag.NewFlagSet("random", flag.ExitOnError)
	flags.IntVar(&c.sample, "sample", 200, "number of mutations to test")
	flags.Uint64Var(&c.seed, "seed", 1, "seed for choosing the sample")
	only := flags.String("only", "", "test only mutations whose description matches this `regexp`, for example core/tlog or \"read.go:17|statement removed\"")
	flags.DurationVar(&c.each, "for", 10*time.Second, "how long to run the simulator for each mutation")
	flags.IntVar(&c.jobs, "jobs", 1, "number of mutations to test concurrently")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 || c.sample < 1 || c.jobs < 1 || c.each <= 0 {
		return nil, fmt.Errorf("random takes no positional arguments, and --sample, --jobs and --for must be positive (see --help)")
	}
	var err error
	if c.only, err = regexp.Compile(*only); err != nil {
		return nil, fmt.Errorf("--only: %w", err)
	}
	return c, nil
}
