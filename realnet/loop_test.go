package realnet

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// loneLoop is a loop around a one-node Replica, not yet running.
func loneLoop(t *testing.T, now func() core.Time) *loop {
	t.Helper()
	cfg := Config{ClusterID: "c", Name: "n0", Home: "unused", Nodes: []peer.Node{{Name: "n0", IPs: []string{"::1"}}}}
	require.NoError(t, cfg.prepare())
	d, err := osdisk.New(t.TempDir()) // a simulated disk is not safe for concurrent jobs
	require.NoError(t, err)
	r, err := replica.Open(replica.Config{Core: cfg.coreConfig(1), Dir: ".", Rand: random},
		d, kvstore.New(kvstore.Options{}), now())
	require.NoError(t, err)
	mail := newMailbox(cfg.Limits)
	l := newLoop(r, mail, startWorkers(mail.putFinished), now, slog.New(slog.DiscardHandler))
	l.send = func([]core.Envelope) { t.Error("a single node has no peer to send to") }
	l.respond = func([]replica.Response) {}
	t.Cleanup(func() {
		l.workers.stop()
		require.NoError(t, r.Close())
	})
	return l
}

// A clock reading must not be used for an input that arrived after it was taken. Otherwise a lease
// request that waits in the mailbox while the process is paused would be granted from the time
// before the pause.
func TestLoop_ReadsTheClockAfterTheDrain(t *testing.T) {
	var l *loop
	iterations, waiting := 0, 0
	l = loneLoop(t, func() core.Time {
		if l != nil {
			iterations++
			l.mail.mu.Lock()
			waiting += len(l.mail.in.tasks)
			l.mail.mu.Unlock()
		}
		return sys.BootClock()
	})
	var sampled core.Time
	put := sys.BootClock()
	require.NoError(t, l.mail.putTask(func(_ *replica.Replica, now core.Time) {
		sampled = now
		l.mail.stop()
	}))
	require.NoError(t, l.run())
	require.Equal(t, 1, iterations, "one sample per drain")
	require.Zero(t, waiting, "the clock was read while an input still waited")
	require.Greater(t, sampled, put)
}

func TestLoop_IteratesWhileIdleAndPublishes(t *testing.T) {
	l := loneLoop(t, sys.BootClock)
	require.False(t, l.published.Load().Serving)
	done := make(chan error)
	go func() { done <- l.run() }()
	nettest.Eventually(t, "a node alone becomes master without any input", func() bool { return l.published.Load().Serving })
	l.mail.stop()
	require.NoError(t, <-done)
}
