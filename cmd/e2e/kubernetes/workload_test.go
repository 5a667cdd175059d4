//go:build e2e

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	writersPerServer = 4
	// writerPause bounds the load, which would otherwise take all CPU time from the controllers.
	writerPause = 25 * time.Millisecond
	// finalObject is created after the writers have stopped, and ends the watches.
	finalObject = "final"
)

// state is one version of a ConfigMap. The zero value means that the ConfigMap does not exist.
type state struct {
	uid     string
	version int64
	value   string
}

func stateOf(o object) state {
	return state{uid: o.Metadata.UID, version: o.Metadata.ResourceVersion, value: o.Data["value"]}
}

// change is an acknowledged write or a watch event.
type change struct {
	eventType string
	name      string
	// state is the result of the change.
	state state
}

// history is the record of a workload.
type history struct {
	acknowledged []change
	// uncertain holds the objects whose last write failed, and may have been executed.
	uncertain map[string]bool
	// stored is the final state of every object, as read from the store.
	stored map[string]state
}

// checkObjects returns an error if the store has lost an acknowledged write.
func (h history) checkObjects() error {
	last := map[string]state{}
	for _, c := range h.acknowledged {
		last[c.name] = c.state
	}
	for name, want := range last {
		got := h.stored[name]
		if got == want {
			continue
		}
		// Each ConfigMap is created, updated, and perhaps deleted, in this order.
		failedUpdate := want.value == added && got.value == modified && got.uid == want.uid && got.version > want.version
		failedDelete := want.value == modified && got == state{}
		if !h.uncertain[name] || !failedUpdate && !failedDelete {
			return fmt.Errorf("%s was acknowledged as %+v, but is stored as %+v", name, want, got)
		}
	}
	return nil
}

// event is a change that a watch has delivered.
type event struct {
	change
	// revision is the resourceVersion of the event, which a deletion also has.
	revision int64
}

// checkEvents returns an error unless the events are in order, include all acknowledged writes, and
// lead to the stored state. The last condition covers the writes whose outcome was unknown.
func (h history) checkEvents(events []event) error {
	delivered := map[change]bool{}
	replayed := map[string]state{}
	var previous event
	for _, e := range events {
		if e.revision <= previous.revision {
			return fmt.Errorf("event %+v is out of order after %+v", e, previous)
		}
		previous = e
		delivered[e.change] = true
		replayed[e.name] = e.state
	}
	for _, c := range h.acknowledged {
		if !delivered[c] {
			return fmt.Errorf("no event for the acknowledged write %+v", c)
		}
	}
	for name, want := range h.stored {
		if replayed[name] != want {
			return fmt.Errorf("%s is stored as %+v, but its events lead to %+v", name, want, replayed[name])
		}
	}
	return nil
}

// watcher records the events of one API server. Its other fields may be read once done is closed.
type watcher struct {
	done   chan struct{}
	events []event
	err    error
}

func (w *watcher) run(ctx context.Context, server api, path string, version int64) {
	defer close(w.done)
	// Like any client of Kubernetes, the watcher resumes a watch that the server has ended or deferred.
	for {
		w.err = server.watch(ctx, path, version, func(eventType string, o object) bool {
			version = o.Metadata.ResourceVersion
			e := event{change: change{eventType: eventType, name: o.Metadata.Name}, revision: version}
			if eventType != deleted {
				e.state = stateOf(o)
			}
			w.events = append(w.events, e)
			return e.name != finalObject
		})
		if !errors.Is(w.err, io.EOF) && !errors.Is(w.err, errBusy) {
			return
		}
		time.Sleep(harness.PollPause)
	}
}

// workload creates, updates and deletes ConfigMaps through all API servers, and watches them on each.
type workload struct {
	plane       *controlPlane
	path        string
	watchers    []*watcher
	writers     sync.WaitGroup
	stopWriters context.CancelFunc

	mu           sync.Mutex
	history      history
	lastFailure  error
	lastWrite    time.Time
	longestPause time.Duration
}

// startWorkload starts a workload in a new namespace, and returns when it is making progress.
func startWorkload(c *controlPlane, namespace string) *workload {
	t := c.t
	t.Helper()
	w := &workload{plane: c, path: c.createNamespace(namespace) + "/configmaps", lastWrite: time.Now()}
	w.history.uncertain = map[string]bool{}
	list, err := c.servers[0].get(t.Context(), w.path)
	require.NoError(t, err)
	running, stop := context.WithCancel(t.Context())
	w.stopWriters = stop
	t.Cleanup(w.writers.Wait)
	for i, server := range c.servers {
		watcher := &watcher{done: make(chan struct{})}
		w.watchers = append(w.watchers, watcher)
		go watcher.run(t.Context(), server.api, w.path, list.Metadata.ResourceVersion)
		for j := range writersPerServer {
			w.writers.Go(func() {
				for n := 0; running.Err() == nil; n++ {
					w.writeObject(t.Context(), server.api, fmt.Sprintf("object-%d-%d-%d", i, j, n), n%3 == 0)
				}
			})
		}
	}
	w.waitProgress()
	return w
}

// writeObject creates and updates a ConfigMap, and optionally deletes it. It gives up after a failure.
// The value of a ConfigMap is the type of the event that wrote it.
func (w *workload) writeObject(ctx context.Context, server api, name string, remove bool) {
	steps := []struct{ eventType, method, path string }{
		{added, http.MethodPost, w.path},
		{modified, http.MethodPut, w.path + "/" + name},
		{deleted, http.MethodDelete, w.path + "/" + name},
	}
	if !remove {
		steps = steps[:2]
	}
	for _, step := range steps {
		time.Sleep(writerPause)
		c := change{eventType: step.eventType, name: name}
		var err error
		if step.eventType == deleted {
			err = server.call(ctx, step.method, step.path, "", nil)
		} else {
			var o object
			err = server.call(ctx, step.method, step.path, fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"value": %q}}`, name, step.eventType), &o)
			c.state = stateOf(o)
		}
		w.record(c, err)
		if err != nil {
			return
		}
	}
}

func (w *workload) record(c change, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.history.uncertain[c.name] = true
		w.lastFailure = err
		return
	}
	w.history.acknowledged = append(w.history.acknowledged, c)
	w.longestPause = max(w.longestPause, time.Since(w.lastWrite))
	w.lastWrite = time.Now()
}

func (w *workload) progress() (acknowledged int, lastFailure error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.history.acknowledged), w.lastFailure
}

// waitProgress waits until many more writes have been acknowledged than can be in flight.
func (w *workload) waitProgress() {
	w.plane.t.Helper()
	const writes = 100
	before, _ := w.progress()
	w.plane.waitFor(w.plane.servers[0].process, "writes to succeed", func(context.Context) error {
		now, lastFailure := w.progress()
		if now < before+writes {
			return errors.Join(fmt.Errorf("only %d writes have succeeded", now-before), lastFailure)
		}
		return nil
	})
}

// finish stops the workload, and checks that no acknowledged write and no event was lost. If
// mayExpire is set, a watch may instead have required its client to list the objects again.
func (w *workload) finish(mayExpire bool) {
	t := w.plane.t
	t.Helper()
	w.stopWriters()
	w.writers.Wait()
	w.plane.create(w.path, named(finalObject))
	w.readStored()
	require.NoError(t, w.history.checkObjects())
	for i, watcher := range w.watchers {
		select {
		case <-watcher.done:
		case <-time.After(timeout):
			t.Fatalf("the watch on API server %d has not delivered the last event", i)
		}
		if mayExpire && errors.Is(watcher.err, errExpired) {
			t.Logf("the watch on API server %d has expired", i)
			continue
		}
		require.NoError(t, watcher.err, "the watch on API server %d", i)
		require.NoError(t, w.history.checkEvents(watcher.events), "the watch on API server %d", i)
	}
	t.Logf("%d writes acknowledged, %d failed, longest pause %s", len(w.history.acknowledged), len(w.history.uncertain), harness.Format(w.longestPause))
}

// readStored reads each object separately, because a list would come from the same cache as the
// events that it is compared with.
func (w *workload) readStored() {
	t := w.plane.t
	t.Helper()
	w.history.stored = map[string]state{}
	for _, c := range w.history.acknowledged {
		w.history.stored[c.name] = state{}
	}
	for name := range w.history.uncertain {
		w.history.stored[name] = state{}
	}
	for name := range w.history.stored {
		o, err := w.plane.servers[0].get(t.Context(), w.path+"/"+name)
		if !errors.Is(err, errNotFound) {
			require.NoError(t, err)
			w.history.stored[name] = stateOf(o)
		}
	}
}

func TestControlAlteredHistoryIsDetected(t *testing.T) {
	events := []event{
		{change{added, "a", state{"uid-a", 1, added}}, 1},
		{change{added, "b", state{"uid-b", 2, added}}, 2},
		{change{modified, "a", state{"uid-a", 3, modified}}, 3},
		{change{deleted, "a", state{}}, 4},
		{change{modified, "b", state{"uid-b", 5, modified}}, 5}, // executed, but not acknowledged
	}
	newHistory := func() history {
		h := history{uncertain: map[string]bool{"b": true}, stored: map[string]state{"a": {}, "b": events[4].state}}
		for _, e := range events[:4] {
			h.acknowledged = append(h.acknowledged, e.change)
		}
		return h
	}
	require.NoError(t, newHistory().checkObjects())
	require.NoError(t, newHistory().checkEvents(events))

	for i := range events {
		assert.Error(t, newHistory().checkEvents(slices.Delete(slices.Clone(events), i, i+1)), "without event %d", i)
		assert.Error(t, newHistory().checkEvents(slices.Insert(slices.Clone(events), i, events[i])), "with event %d repeated", i)
	}
	assert.Error(t, newHistory().checkEvents(slices.Concat(events[1:2], events[:1], events[2:])), "with two events swapped")

	for fault, alter := range map[string]func(history){
		"lost deletion":    func(h history) { h.stored["a"] = events[2].state },
		"lost object":      func(h history) { h.stored["b"] = state{} },
		"other UID":        func(h history) { h.stored["b"] = state{"other", 5, modified} },
		"other version":    func(h history) { h.stored["b"] = state{"uid-b", 9, added} },
		"unwritten update": func(h history) { clear(h.uncertain) },
	} {
		h := newHistory()
		alter(h)
		assert.Error(t, h.checkObjects(), fault)
	}
}
