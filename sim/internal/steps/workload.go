package steps

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file holds the requests that steps send. Each write sets a new key, which is never deleted.

const (
	probesPerLease = 20 // rounds of requests per lease period while a step waits for a success
	maxRound       = 50 // requests per round
	maxWriters     = 64
)

// mayRequest returns an error if the requests of a step would interfere with the random clients, whose
// history must contain every write that they can observe.
func (r *Run) mayRequest() error {
	if o := &r.stage.Opts; o.Clients > 0 && (o.Ranges || o.Users > 0) {
		return errors.New("its requests would interfere with the random clients. Set the options ranges=false,users=0")
	}
	return nil
}

func startWriters(t *task, o operands) error {
	if o.count > maxWriters {
		return fmt.Errorf("a step can start at most %d writers", maxWriters)
	}
	if err := t.mayRequest(); err != nil {
		return err
	}
	t.stage.StepRequests += o.count
	t.writers = append(t.writers, t.stage.Writer(o.count, 0))
	return nil
}

func stopWriters(t *task, _ operands) error {
	err := errors.New("no writer is running")
	for _, w := range t.writers {
		if !w.Stopped {
			w.Stopped = true
			err = nil
		}
	}
	return err
}

func writeKeys(t *task, o operands) error {
	if err := t.mayRequest(); err != nil {
		return err
	}
	t.await("the writes do not succeed", writesSucceed(t, o), t.finish)
	return nil
}

// acknowledged returns the keys of all successful writes of the steps.
func (r *Run) acknowledged() []string {
	keys := slices.Clone(r.acked)
	for _, w := range r.writers {
		keys = append(keys, w.Acked...)
	}
	return keys
}

func (r *Run) hasWritten() error {
	if len(r.acknowledged()) == 0 {
		return errors.New(`no step has written a key yet. Add a step such as "write 10 keys" before the faults`)
	}
	return nil
}

func writesSucceed(t *task, o operands) test {
	return t.probe(o, func(n *cluster.Node) *cluster.Request {
		return t.stage.Write(n, func(r *cluster.Request) {
			if r.Outcome == cluster.Success {
				t.acked = append(t.acked, r.Op.Update.(command.Set).Key)
			}
		})
	})
}

// readSucceeds reads a key that was written before the step. A response without that key fails the run, even
// if it arrives after the step, unless the options allow stale reads or a disaster has lost updates.
func readSucceeds(t *task, o operands) test {
	keys := t.acknowledged()
	key := "unwritten"
	if len(keys) > 0 {
		key = slices.Max(keys)
	}
	w := t.stage
	return t.probe(o, func(n *cluster.Node) *cluster.Request {
		return w.Read(n, key, func(r *cluster.Request) {
			mustFind := len(keys) > 0 && !w.Opts.MayReadStale() && len(w.Truths) == 1
			if r.Outcome == cluster.Success && mustFind && string(r.Reply.Value) != key {
				w.Fail("fresh-reads", "%s served a read of line %d without the acknowledged key %s",
					n.Name(), t.step.Line, key)
			}
		})
	})
}

// A probe sends requests in rounds, and counts their outcomes.
type probe struct {
	task     *task
	operands operands
	request  func(*cluster.Node) *cluster.Request

	sent, succeeded, refused, unknown int
	inFlight                          [config.MaxNodes]int
	server                            *cluster.Node // node that served the latest successful request
	refusal                           string        // latest reason for a refusal
}

// probe sends requests for as long as the task's next wait lasts. The test holds once o.count of them, or
// one by default, have succeeded.
func (t *task) probe(o operands, request func(*cluster.Node) *cluster.Request) test {
	o.count = max(o.count, 1)
	p := &probe{task: t, operands: o, request: request}
	t.stage.Later(0, func() { p.round(t.waiting) })
	return func() (bool, string) { return p.succeeded >= o.count, p.String() }
}

// round sends the missing requests to the given node, or else to each node that considers itself master. It
// sends at least one, because the requests in flight may be stuck.
func (p *probe) round(during *wait) {
	if during.ended {
		return
	}
	w := p.task.stage
	for _, n := range w.Nodes {
		if p.operands.nodes.Has(n.Seat) || p.operands.nodes == 0 && n.IsMaster {
			missing := p.operands.count - p.succeeded - p.inFlight[n.Seat]
			for range min(max(missing, 1), maxRound) {
				p.send(n)
			}
		}
	}
	w.Later(int64(w.Opts.Lease)/probesPerLease, func() { p.round(during) })
}

func (p *probe) send(n *cluster.Node) {
	p.sent++
	p.inFlight[n.Seat]++
	p.task.stage.StepRequests++
	r := p.request(n)
	r.AnyNode = !n.IsMaster
	verify := r.OnResponse
	r.OnResponse = func(*cluster.Request) {
		verify(r)
		p.inFlight[n.Seat]--
		p.task.stage.StepRequests--
		switch r.Outcome {
		case cluster.Success:
			p.succeeded++
			p.server = n
		case cluster.NothingHappened:
			p.refused++
			p.refusal = r.Refused
		default:
			p.unknown++
		}
	}
}

func (p *probe) String() string {
	switch {
	case p.sent == 0:
		return "there was no master to send a request to"
	case p.succeeded >= p.operands.count:
		return "a request succeeded on " + p.server.Name()
	}
	text := fmt.Sprintf("%d of %d requests succeeded (%d refused, %d with an unknown outcome, %d without a response)",
		p.succeeded, p.sent, p.refused, p.unknown, p.sent-p.succeeded-p.refused-p.unknown)
	if p.operands.nodes != 0 {
		text += " through " + config.SeatNames(p.operands.nodes)
	}
	if p.refusal != "" {
		text += ". Latest refusal: " + p.refusal
	}
	return text
}
