package election

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/sim/simtest"
)

func TestElection(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, threeCandidates((*Candidate).Lead))
}

func TestWrong_LeadsUntilItSeesASuccessor(t *testing.T) {
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, threeCandidates(leadUntilReplaced))
	assert.Contains(t, report, "still leads")
}

type leadFunc func(*Candidate, context.Context, func(context.Context, int)) error

// threeCandidates returns a program in which three candidates compete for 30 seconds with faults,
// and then for 15 seconds without.
func threeCandidates(lead leadFunc) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		var o office
		for _, name := range []string{"ann", "bob", "cyd"} {
			candidate := &Candidate{Client: c.Client(), Key: "leader", Name: name, Period: 4 * time.Second}
			go func() {
				for lead(candidate, t.Context(), func(ctx context.Context, term int) { o.hold(ctx, t, name, term) }) == nil {
				}
			}()
		}
		time.Sleep(30 * time.Second)
		c.Heal()
		time.Sleep(15 * time.Second)
		assert.NotEmpty(t, o.swap("", 0).name, "there is no leader after the faults have ended")
	}
}

// office tracks the actual leader, independently of the store.
type office struct {
	mu     sync.Mutex
	leader leader
}

type leader struct {
	name string // empty if there is no leader
	term int    // term of the most recent leader
}

func (o *office) hold(ctx context.Context, t *testing.T, name string, term int) {
	if before := o.swap(name, term); before.name != "" {
		t.Errorf("%s begins to lead, and %s still leads", name, before.name)
	} else if term <= before.term {
		t.Errorf("%s leads in term %d, after term %d", name, term, before.term)
	}
	<-ctx.Done()
	o.swap("", term)
}

func (o *office) swap(name string, term int) (before leader) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before, o.leader = o.leader, leader{name, term}
	return before
}

// leadUntilReplaced is a buggy version of Lead that keeps leading until a renewal finds another leader.
// A disconnected leader never finds one.
func leadUntilReplaced(c *Candidate, ctx context.Context, work func(context.Context, int)) error {
	mine, _, err := c.win(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	go func() {
		c.renew(ctx, mine, func(time.Time) {})
		stop()
	}()
	work(ctx, mine.term)
	return nil
}
