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

// random changes random places, one at a time, and prints which check notices each.
func random(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := campaignOf(args)
	if err != nil {
		return err
	}
	changes, err := build()
	if err != nil {
		return err
	}
	drawn := c.draw(changes)
	fmt.Fprintf(os.Stderr, "%d changes of %d\n", len(drawn), len(changes))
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

func campaignOf(args []string) (*campaign, error) {
	c := &campaign{}
	flags := flag.NewFlagSet("random", flag.ExitOnError)
	flags.IntVar(&c.sample, "sample", 200, "how many changes to make, one after the other")
	flags.Uint64Var(&c.seed, "seed", 1, "of the draw")
	only := flags.String("only", "", "draw only changes whose line matches this `pattern`, such as core/tlog or \"read.go:17|left out\"")
	flags.DurationVar(&c.each, "for", 10*time.Second, "how long to look for each")
	flags.IntVar(&c.jobs, "jobs", 1, "how many at a time")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if flags.NArg() > 0 || c.sample < 1 || c.jobs < 1 || c.each <= 0 {
		return nil, fmt.Errorf("random wants no arguments, and at least one change, one job and some time; see --help")
	}
	var err error
	if c.only, err = regexp.Compile(*only); err != nil {
		return nil, fmt.Errorf("--only: %w", err)
	}
	return c, nil
}
