package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Functions is the verb that rolls a build with one user function more in, under load that calls it.
func Functions(ctx context.Context, args []string) error {
	var o options
	f := flag.NewFlagSet("functions", flag.ContinueOnError)
	o.flags(f, 8)
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	return o.play(ctx, func() error { return rollFunction(&o) })
}

// functionRoll is one run of that verb.
type functionRoll struct {
	*torture
	without, with build
	payers        []*payer
}

func rollFunction(o *options) (err error) {
	r := &functionRoll{payers: newPayers()}
	if r.without, r.with, err = pageBuilds(o.Dir); err != nil {
		return err
	}
	if r.torture, err = prepare(o, "cluster", r.without.binary, localcluster.Options{}); err != nil {
		return err
	}
	r.planned, r.load.timeout = len(r.cluster.Names())+1, patience
	if err := r.all(r.underCalls); err != nil {
		return err
	}
	return r.report(o)
}

// underCalls does the rounds while the payers call.
func (r *functionRoll) underCalls() error {
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	if _, err := deposit.Call(ctx, r.admin, payment{To: "bank", Amount: 1 << 30}); err != nil {
		return err
	}
	var callers errgroup.Group
	calling, stop := context.WithCancel(context.Background())
	for _, p := range r.payers {
		callers.Go(func() error { return p.run(calling, r.load.cfg) })
	}
	err := r.roll()
	stop()
	return errors.Join(err, callers.Wait())
}

func (r *functionRoll) roll() error {
	names := r.cluster.Names()
	for k, name := range names {
		err := r.round("replace", func(ctx context.Context) (string, error) {
			if k == len(names)-1 {
				if err := r.lastHoldsBack(ctx, name); err != nil {
					return "", err
				}
			}
			return name + " has the function", r.replace(ctx, name, r.with)
		})
		if err != nil {
			return err
		}
	}
	return r.round("go-back", func(ctx context.Context) (string, error) { return r.goBack(ctx, names[0]) })
}

// lastHoldsBack wants the calls refused for the last node that lacks the function, by a master that has it.
func (r *functionRoll) lastHoldsBack(ctx context.Context, last string) error {
	alone, inSequence := r.payers[1], r.payers[2]
	err := r.until(ctx, func() error {
		if master, _ := r.admin.WhoMaster(ctx); master == last { // else the next try sees it
			_, err := r.command(ctx, "master", "move", r.cluster.Names()[0])
			return errors.Join(err, fmt.Errorf("%s is the master", last))
		}
		return errors.Join(alone.refusedFor(last), inSequence.refusedFor(last))
	})
	if executed, _ := r.newCalls(); executed > 0 {
		return fmt.Errorf("%d calls were executed while %s lacks the function", executed, last)
	}
	r.print("refused: %v", alone.lastRefusal.Load())
	return err
}

// goBack starts the build without the function on a node that has missed calls of it: it must end, and say why.
func (r *functionRoll) goBack(ctx context.Context, name string) (string, error) {
	if err := r.awaitCalls(ctx); err != nil {
		return "", err
	}
	if err := errors.Join(r.cluster.Stop(name), r.awaitCalls(ctx), r.mustEnd(ctx, name, r.without)); err != nil {
		return "", err
	}
	said := lastLine(r.cluster, name)
	if ended := r.cluster.Ended()[name].Error(); !strings.Contains(said, `calls user function "transfer"`) || !strings.HasSuffix(ended, " 51") {
		return "", fmt.Errorf("%s; it should name the function and have exit code 51, and says: %s", ended, said)
	}
	return said, r.replace(ctx, name, r.with)
}

// awaitCalls waits until each payer has had some more calls executed.
func (r *functionRoll) awaitCalls(ctx context.Context) error {
	for _, p := range r.payers {
		for goal := p.executed.Load() + 50; p.executed.Load() < goal; {
			if sleep(ctx, pace) != nil {
				return fmt.Errorf("all nodes have the function, and caller %q gets no call executed; it heard last: %v", p.account, p.lastRefusal.Load())
			}
		}
	}
	return nil
}

// newCalls counts the calls of the new function.
func (r *functionRoll) newCalls() (executed, refused int64) {
	for _, p := range r.payers {
		if p.isNew {
			executed, refused = executed+p.executed.Load(), refused+p.refused.Load()
		}
	}
	return executed, refused
}

// report prints the last line. That the digests are equal, torture.all has seen.
func (r *functionRoll) report(o *options) error {
	c, err := client.New(r.load.cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // idle
	cs := r.load.counters
	for _, p := range r.payers {
		if lost, err := p.lost(c); err != nil {
			return err
		} else if lost > 0 {
			cs.found(&cs.lost, lost, fmt.Sprintf("%d acknowledged calls of caller %q are not in its balance", lost, p.account))
		}
	}
	j := judge(r.histories, o.Dir)
	executed, refused := r.newCalls()
	fmt.Printf("functions calls_refused=%d calls_executed=%d lost=%d stale=%d digests=equal acked=%d porcupine=%s\n",
		refused, executed, cs.lost, cs.stale, cs.acks, j.word())
	return r.findings(j)
}
