package election

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

var config = simtest.Config{Configure: etcdsim.EnablePort, Lease: time.Second}

func TestElection(t *testing.T) {
	simtest.Run(t, config, threeCandidates((*Candidate).Lead))
}

func TestWrong_LeadsUntilTheSessionEnds(t *testing.T) {
	cfg := config
	cfg.Seeds = 50
	assert.Contains(t, simtest.Fails(t, cfg, threeCandidates(leadUntilSessionEnds)), "still leads")
}

// leadUntilSessionEnds has a common bug. The session ends only after the lease has expired.
func leadUntilSessionEnds(c *Candidate, ctx context.Context, work func(context.Context)) error {
	session, err := c.campaign(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	work(session.Ctx())
	return nil
}

type leadFunc func(*Candidate, context.Context, func(context.Context)) error

// threeCandidates returns a program in which three candidates compete for 30 seconds with faults, and
// then for 10 seconds without.
func threeCandidates(lead leadFunc) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		var leader atomic.Pointer[string] // the actual leader, independently of the store
		for _, name := range []string{"ann", "bob", "cyd"} {
			candidate := &Candidate{Client: etcdsim.Client(c), Election: "leader", Name: name, TTL: 2 * time.Second}
			work := func(ctx context.Context) {
				if other := leader.Swap(&name); other != nil {
					t.Errorf("%s begins to lead, and %s still leads", name, *other)
				}
				<-ctx.Done()
				leader.CompareAndSwap(&name, nil)
			}
			go func() {
				for pause(t.Context(), 100*time.Millisecond) {
					_ = lead(candidate, t.Context(), work) // after an error, the candidate tries again
				}
			}()
		}
		time.Sleep(30 * time.Second)
		c.Heal()
		time.Sleep(10 * time.Second)
		assert.NotNil(t, leader.Load(), "there is no leader after the faults have ended")
	}
}
