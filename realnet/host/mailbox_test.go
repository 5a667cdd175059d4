package host

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// wakeUpPending reports whether the loop was woken, without taking the wake-up.
func wakeUpPending(m *mailbox) bool { return len(m.wake) == 1 }

func TestMailbox_OneWakeUpPerDrain(t *testing.T) {
	m := newMailbox(100, 1000)
	require.False(t, wakeUpPending(m))
	require.NoError(t, putCalls(m, make([]Call, 2)))
	require.True(t, m.putMessages("n1", make([]core.Envelope, 3), 10))
	require.NoError(t, m.putTask(func(*replica.Replica, core.Time) {}))
	m.putFinished(nil)
	require.True(t, wakeUpPending(m))

	var in inputs
	m.drain(&in)
	require.False(t, wakeUpPending(m), "the wake-up outlived the drain")
	require.Len(t, in.calls, 2)
	require.Len(t, in.messages, 3)
	require.Len(t, in.tasks, 1)
	require.Len(t, in.finished, 1)

	in.reset()
	m.drain(&in)
	require.Empty(t, in.calls)
	require.NoError(t, putCalls(m, make([]Call, 1)))
	require.True(t, wakeUpPending(m), "no wake-up after an idle drain")
}

func TestMailbox_CallsAreTakenAllOrNone(t *testing.T) {
	m := newMailbox(10, 1000)
	require.NoError(t, putCalls(m, make([]Call, 8)))
	require.ErrorIs(t, putCalls(m, make([]Call, 3)), replica.ErrBusy)
	require.NoError(t, putCalls(m, make([]Call, 2)))
	require.ErrorIs(t, putCalls(m, make([]Call, 1)), replica.ErrBusy)

	var in inputs
	m.drain(&in)
	require.Len(t, in.calls, 10)
	require.NoError(t, putCalls(m, make([]Call, 10)))
}

func TestMailbox_PeersWaitForCapacity(t *testing.T) {
	m := newMailbox(10, 1000)
	require.True(t, m.putMessages("n1", make([]core.Envelope, 1), 5000), "one large message must pass")
	var wg sync.WaitGroup
	wg.Go(func() { m.putMessages("n1", make([]core.Envelope, 2), 600) })
	wg.Go(func() { m.putMessages("n1", make([]core.Envelope, 2), 600) })
	got := 0
	for got < 5 {
		<-m.wake
		var in inputs
		m.drain(&in)
		require.LessOrEqual(t, len(in.messages), 2, "more than the bound")
		got += len(in.messages)
	}
	wg.Wait()
}

func TestMailbox_StopReleasesAndRefusesEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailbox(10, 1000)
		require.True(t, m.putMessages("n1", nil, 900))
		accepted := make(chan bool, 1)
		go func() { accepted <- m.putMessages("n1", make([]core.Envelope, 1), 200) }()
		synctest.Wait() // it waits for capacity now
		m.stop()
		require.False(t, <-accepted)
		require.ErrorIs(t, putCalls(m, make([]Call, 1)), ErrStopped)
		require.ErrorIs(t, m.putTask(nil), ErrStopped)
		m.putFinished(nil)
		for round := range 2 { // it stays stopped
			var in inputs
			m.drain(&in)
			require.True(t, in.stop)
			require.Len(t, in.finished, 1-round, "the Replica gets every job back")
		}
	})
}
