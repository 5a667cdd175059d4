// Package servertest starts real single-node clusters for tests that must pass on a busy machine.
package servertest

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Start starts the only node of a new cluster, and waits until it serves as master. It replaces the
// lease period in cfg with nettest.LeasePeriod, and also replaces the clock.
//
// A node delays its first election by a random time of up to an eighth of the lease period. Start
// skips this delay by advancing the node's clock once.
func Start(cfg server.Config) (*server.Server, error) {
	var skipped atomic.Int64
	cfg.LeasePeriod = nettest.LeasePeriod
	cfg.Environment.Clock = func() core.Time { return sys.BootClock().Add(time.Duration(skipped.Load())) }
	s, err := server.Start(cfg)
	if err != nil {
		return nil, err
	}
	skipDelay := func(r *replica.Replica, now core.Time, _ any) {
		if r.Status(now).Role == core.RoleFollower { // the delay begins when the cluster has been bootstrapped
			skipped.Store(int64(nettest.LeasePeriod / 8))
		}
	}
	for end := time.Now().Add(nettest.Timeout); !s.Status().Serving; time.Sleep(time.Millisecond) {
		err := s.CallReplica(skipDelay, nil) // also wakes the event loop, which then reads the clock
		if err == nil && time.Now().After(end) {
			err = errors.New("timed out waiting for the node to become master")
		}
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}
