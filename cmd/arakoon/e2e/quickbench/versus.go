package quickbench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// worst is the least share of the other binary's rate that counts as no loss.
const worst = 0.90

// duel is one row of two binaries' table: the medians of all rounds.
type duel struct {
	load        string
	clients     int
	rate, other float64 // requests per second
	cpu, before float64 // microseconds of processor time per request
	ratio       float64 // of the two rates within a round: the machine's speed moves less there than between rounds
}

// versus measures two binaries in turn, row by row and round by round: what a busy
// machine takes from one, it takes from the other.
func versus(ctx context.Context, o *options) error {
	if o.profile != "" {
		return errors.New("--against doesn't go with --profile")
	}
	var sides [2]*bench
	for i, binary := range []string{o.Binary, o.against} {
		b, err := start(ctx, o, strconv.Itoa(i), localcluster.Options{Binary: binary})
		if err != nil {
			return fmt.Errorf("%s: %w", binary, err)
		}
		sides[i] = b
	}
	fmt.Printf("%-8s %7s %10s %10s %6s %8s %8s\n", "", "clients", "per s", "other/s", "ratio", "cpu µs", "other")
	var all []duel
	for i := range kinds {
		k := &kinds[i]
		for _, clients := range o.clients {
			d, err := fight(ctx, sides, k, clients, o.rounds)
			if err != nil {
				return err
			}
			fmt.Printf("%-8s %7d %10.0f %10.0f %6.2f %8.1f %8.1f\n", k.name, clients, d.rate, d.other, d.ratio, d.cpu, d.before)
			all = append(all, d)
		}
	}
	lastDuel(all)
	return nil
}

// fight lets each side begin every other round.
func fight(ctx context.Context, sides [2]*bench, k *kind, clients, rounds int) (duel, error) {
	var rates, cpus [2][]float64
	for i := range 2 * rounds {
		side := (i + i/2) % 2 // 0 1 1 0 0 1 ...
		r, err := sides[side].ask(ctx, k, clients, nil)
		if err != nil {
			return duel{}, err
		}
		rates[side], cpus[side] = append(rates[side], r.Rate()), append(cpus[side], r.cpu)
	}
	ratios := make([]float64, rounds)
	for i := range ratios {
		ratios[i] = rates[0][i] / rates[1][i]
	}
	return duel{load: k.name, clients: clients, ratio: median(ratios), rate: median(rates[0]), other: median(rates[1]),
		cpu: median(cpus[0]), before: median(cpus[1])}, nil
}

func median(xs []float64) float64 {
	slices.Sort(xs)
	n := len(xs)
	return (xs[(n-1)/2] + xs[n/2]) / 2
}

// lastDuel prints the machine-readable line.
func lastDuel(all []duel) {
	var b strings.Builder
	aims := "met"
	for _, d := range all {
		fmt.Fprintf(&b, " %s_%d=%.2f", d.load, d.clients, d.ratio)
		if d.ratio < worst {
			aims = "missed"
		}
	}
	fmt.Printf("quickbench against=other aims=%s%s\n", aims, b.String())
}
