package host

import (
	"cmp"
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// The functions in this file are called without the mutex.

// whileTestRuns calls f with the mutex held, unless the test function has returned. The end of the test
// cancels all watches, which a report must not attribute to the program.
func (k *Client) whileTestRuns(f func(now int64)) {
	k.c.loop.Lock()
	defer k.c.loop.Unlock()
	if k.c.t.Context().Err() == nil {
		f(k.c.Now())
		k.c.reportProgress()
	}
}

// BeginWatch records the start of a watch. An etcd watch may trigger a random fault.
func (k *Client) BeginWatch(call *history.Call) {
	k.whileTestRuns(func(int64) {
		k.add(call)
		if call.Watch.Span.Etcd {
			k.c.loop.After(0, uint64(k.Number), func() { k.c.onWatch(k) })
		}
	})
}

// UpdateWatch calls record for a response that a watch has received, unless the watch has ended.
func (k *Client) UpdateWatch(call *history.Call, record func(now int64)) {
	k.whileTestRuns(func(now int64) {
		if call.End == 0 {
			call.Node = cmp.Or(call.Node, k.net.LastSender.Name)
			record(now)
		}
	})
}

// EndWatch records the end of a watch, unless the watch has already ended.
func (k *Client) EndWatch(call *history.Call, how history.Ending, reason string) {
	k.whileTestRuns(func(now int64) {
		if call.End == 0 {
			call.WatchEnded(now, how, reason)
		}
	})
}

// KeepAlive records a keep-alive or the response to one. It sets the fields At and Client of m.
func (k *Client) KeepAlive(m history.KeepAlive) {
	k.whileTestRuns(func(now int64) {
		m.At = now
		m.Client = k.Number
		k.c.record.KeepAlives = append(k.c.record.KeepAlives, m)
	})
}

func (k *Client) traceWatch(ctx context.Context, prefix string, from client.ResumeToken) (func(client.Batch), func(error)) {
	call := history.NewNativeWatch(prefix, from)
	call.Stack = Callers()
	k.BeginWatch(call)
	received := func(b client.Batch) { k.UpdateWatch(call, func(now int64) { call.WatchBatch(now, b) }) }
	return received, func(err error) {
		if err == nil || ctx.Err() != nil || errors.Is(err, client.ErrClosed) {
			k.EndWatch(call, history.Closed, "")
		} else {
			k.EndWatch(call, history.Canceled, err.Error())
		}
	}
}
