package security

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// run is a run of some attacks.
type run struct {
	harness.Lab
	keep    bool // all files, also those of attacks that were held
	control bool // attacks that are open in clear text are played there too
	limit   time.Duration
}

// Run is the verb.
func Run(ctx context.Context, args []string) error {
	var r run
	f := flag.NewFlagSet("attack", flag.ContinueOnError)
	r.Flags(f)
	f.DurationVar(&r.limit, "limit", 10*time.Minute, "after this time no further attack begins")
	f.BoolVar(&r.control, "control", false, "play in clear text also the attacks that only TLS stops: they must be red")
	only := f.String("only", "", "`names` of the attacks to play, with commas between; empty: all")
	list := f.Bool("list", false, "print what each attack does, and play none")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	chosen, err := choose(*only)
	if err != nil {
		return err
	}
	if *list {
		describe(chosen)
		return nil
	}
	r.keep = r.Dir != ""
	ctx, cancel := context.WithTimeoutCause(ctx, r.limit+longestAttack, errors.New("an attack doesn't end"))
	defer cancel()
	return r.Lab.Run(ctx, func() error { return r.all(ctx, chosen) })
}

// choose finds the attacks by name.
func choose(names string) ([]attack, error) {
	if names == "" {
		return slices.DeleteFunc(slices.Clone(attacks), func(a attack) bool { return a.tlsOnly && !underTLS() }), nil
	}
	var chosen []attack
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(attacks, func(a attack) bool { return a.name == name })
		if i < 0 {
			return nil, fmt.Errorf("no attack is called %q; --list has them", name)
		}
		chosen = append(chosen, attacks[i])
	}
	return chosen, nil
}

func describe(chosen []attack) {
	for _, a := range chosen {
		fmt.Printf("%s\n    %s\n    without bounds: %s\n", a.name, a.does, a.breaks)
		if a.open != "" {
			fmt.Printf("    not played in clear text: %s\n", a.open)
		}
	}
}

// all plays the attacks one after the other.
func (r *run) all(ctx context.Context, chosen []attack) error {
	end := time.Now().Add(r.limit)
	played, red := 0, 0
	for _, a := range chosen {
		switch {
		case a.open != "" && !underTLS() && !r.control:
			fmt.Printf("attack=%s verdict=open\n    %s\n", a.name, a.open)
			continue
		case time.Now().After(end):
			fmt.Printf("attack=%s verdict=red\n    not played: the time is over\n", a.name)
			red++
			continue
		}
		got, err := a.run(ctx, r)
		if err != nil {
			got.found = append(got.found, err.Error())
		}
		played++
		if got.print(&a); len(got.found) > 0 {
			red++
		}
	}
	fmt.Printf("attacks played=%d red=%d\n", played, red)
	if red > 0 {
		return fmt.Errorf("%d red", red)
	}
	return nil
}
