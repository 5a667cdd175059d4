package quickbench

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// withTLS measures a cluster with mutual TLS and one in clear text, in turn.
func withTLS(ctx context.Context, o *options) (err error) {
	o.profile = o.Dir
	var sides [2]*bench
	for i, layout := range []localcluster.Options{{TLS: true}, {ClearText: true}} {
		if sides[i], err = start(ctx, o, strconv.Itoa(i), layout); err != nil {
			return err
		}
	}
	fmt.Printf("%-8s %7s %10s %10s %6s %8s %8s %8s %7s\n", "", "clients", "TLS/s", "clear/s", "ratio", "cpu µs", "clear", "more cpu", "in TLS")
	line := "quickbench tls=mutual"
	for i := range kinds {
		for _, clients := range o.clients {
			figures, err := tlsRow(ctx, sides, &kinds[i], clients)
			if err != nil {
				return err
			}
			line += figures
		}
	}
	fmt.Println(line)
	return nil
}

// tlsRow prints one row, and returns its part of the last line.
func tlsRow(ctx context.Context, sides [2]*bench, k *kind, clients int) (string, error) {
	d, err := fight(ctx, sides, k, clients, sides[0].o.rounds)
	if err != nil {
		return "", err
	}
	share, err := sides[0].tlsShare(ctx, k, clients)
	if err != nil {
		return "", err
	}
	fmt.Printf("%-8s %7d %10.0f %10.0f %6.2f %8.1f %8.1f %7.1f%% %6.1f%%\n",
		k.name, clients, d.rate, d.other, d.ratio, d.cpu, d.before, 100*(d.cpu-d.before)/d.cpu, 100*share)
	return fmt.Sprintf(" %s_%d=%.2f tls_share=%.3f", k.name, clients, d.ratio, share), nil
}

// accounted finds in the output of pprof how many percent of all samples have passed its filters.
var accounted = regexp.MustCompile(`accounting for \S+, ([0-9.]+)% of`)

// tlsShare profiles all nodes under load, and returns the share of their samples that is in crypto/tls.
// Reads and writes of the socket don't count: clear text has them too.
func (b *bench) tlsShare(ctx context.Context, k *kind, clients int) (float64, error) {
	if _, err := b.ask(ctx, k, clients, func() { b.profiles(k) }); err != nil {
		return 0, err
	}
	args := []string{"tool", "pprof", "-top", "-nodefraction=0", `-focus=^crypto/tls\.`, `-ignore=^net\.\(\*conn\)\.|^internal/poll\.`}
	for _, name := range b.c.Names() {
		args = append(args, b.profilePath(k, name))
	}
	out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput()
	found := accounted.FindSubmatch(out)
	if err != nil || found == nil {
		return 0, fmt.Errorf("go tool pprof can't read the nodes' profiles (%v): %s", err, out)
	}
	percent, err := strconv.ParseFloat(string(found[1]), 64)
	return percent / 100, err
}
