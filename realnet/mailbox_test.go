package realnet

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

func callsOf(n, size int) []*native.Call {
	cs := make([]*native.Call, n)
	for i := range cs {
		cs[i] = &native.Call{Update: make([]byte, size)}
	}
	return cs
}

// wakeUpPending reports whether the loop was woken, without taking the wake-up.
func wakeUpPending(m *mailbox) bool { return len(m.wake) == 1 }

func TestMailbox_OneWakeUpPerDrain(t *testing.T) {
	m := newMailbox(guard.Limits{MailboxCalls: 100, MailboxBytes: 1000})
	require.False(t, wakeUpPending(m))
	require.NoError(t, m.putCalls(callsOf(2, 10)))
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
	require.NoError(t, m.putCalls(callsOf(1, 10)))
	require.True(t, wakeUpPending(m), "no wake-up after an idle drain")
}

func TestMailbox_CallsAreTakenAllOrNone(t *testing.T) {
	m := newMailbox(guard.Limits{MailboxCalls: 10, MailboxBytes: 1000})
	require.NoError(t, m.putCalls(callsOf(8, 10)))
	require.ErrorIs(t, m.putCalls(callsOf(3, 10)), replica.ErrBusy)
	require.NoError(t, m.putCalls(callsOf(2, 10)))
	require.ErrorIs(t, m.putCalls(callsOf(1, 0)), replica.ErrBusy)

	var in inputs
	m.drain(&in)
	require.Len(t, in.calls, 10)
	require.NoError(t, m.putCalls(callsOf(10, 600)), "the gate limits the size of calls")
}

func TestMailbox_PeersWaitForCapacity(t *testing.T) {
	m := newMailbox(guard.Limits{MailboxCalls: 10, MailboxBytes: 1000})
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
		m := newMailbox(guard.Limits{MailboxCalls: 10, MailboxBytes: 1000})
		require.True(t, m.putMessages("n1", nil, 900))
		accepted := make(chan bool, 1)
		go func() { accepted <- m.putMessages("n1", make([]core.Envelope, 1), 200) }()
		synctest.Wait() // it waits for capacity now
		m.stop()
		require.False(t, <-accepted)
		require.ErrorIs(t, m.putCalls(callsOf(1, 1)), native.ErrStopped)
		require.ErrorIs(t, m.putTask(nil), native.ErrStopped)
		m.putFinished(nil)
		for round := range 2 { // it stays stopped
			var in inputs
			m.drain(&in)
			require.True(t, in.stop)
			require.Len(t, in.finished, 1-round, "the Replica gets every job back")
		}
	})
}
