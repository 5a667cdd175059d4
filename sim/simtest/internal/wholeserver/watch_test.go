package wholeserver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

func (w *world) startWatches() {
	for i, user := range []string{app, app, guest} {
		k := &nativeWatcher{actor: w.newActor(fmt.Sprint("native watcher ", i)), user: user, prefix: dataPrefix}
		if i == 0 {
			k.prefix = pick(k.actor, appPrefix, k.key())
		}
		k.client = k.native(user)
		w.addCheck(k.check)
		w.watchers.Go(k.run)
	}
	for i, user := range []string{app, app, loggedIn, guest} {
		k := &etcdWatcher{actor: w.newActor(fmt.Sprint("etcd watcher ", i)), user: user}
		k.cli = k.etcd(user)
		w.watchers.Go(k.run)
	}
}

// writeVolleys repeatedly sends a few updates at almost the same time, and then nothing until their events are
// overdue. Nothing else must be running, because the next update would wake a watcher that has missed the last.
func (w *world) writeVolleys() {
	const volleys = 16
	var writers []func()
	for i, n := range slices.Concat(w.nodes, w.nodes) {
		a := w.newActor(fmt.Sprint("volley writer ", i))
		var write func(context.Context) error
		if i < len(w.nodes)+1 {
			c := a.etcd(app, onNode(n))
			write = func(ctx context.Context) error { return errorOf(c.Put(ctx, a.key(), a.value())) }
		} else {
			c := a.native(app)
			write = func(ctx context.Context) error { return c.Set(ctx, a.key(), []byte(a.value())) }
		}
		writers = append(writers, func() {
			if !a.chance(3) {
				time.Sleep(a.upTo(pick(a, 100*time.Microsecond, time.Millisecond)))
				_ = a.call(write)
			}
		})
	}
	for range volleys {
		for _, write := range writers {
			w.workers.Go(write)
		}
		w.workers.Wait()
		time.Sleep(notificationTime + notificationTime/4)
	}
}

// eachSession runs one watch after another, with pauses. Once the cluster has recovered, a watch has no
// time limit, so that a new watch cannot conceal that it was stuck.
func (a *actor) eachSession(watch func(context.Context)) {
	for sleep(a.w.watching, a.upTo(pick(a, time.Millisecond, leasePeriod/2, 2*leasePeriod))) {
		ctx, cancel := context.WithCancel(a.w.watching)
		timer := time.AfterFunc(a.upTo(pick(a, leasePeriod, 5*leasePeriod, 2*faultTime)), func() {
			if !a.w.isCalm() {
				cancel()
			}
		})
		watch(ctx)
		timer.Stop()
		cancel()
	}
}

// stall sometimes makes a watcher a slow consumer while there are faults.
func (a *actor) stall(ctx context.Context) {
	if a.w.faulty.Load() && a.IntN(50) == 0 {
		sleep(ctx, a.upTo(2*leasePeriod))
	}
}

// nativeWatcher is an actor that watches a prefix of the native key space.
type nativeWatcher struct {
	*actor
	client       *client.Client
	user, prefix string
	deliveries   []delivery
}

// A delivery is a batch, or the end of a watch if err is set.
type delivery struct {
	client.Batch
	err       error
	begin, at int64 // times at which the watch began, and at which the batch arrived
}

// run usually resumes each watch where the previous one has ended.
func (k *nativeWatcher) run() {
	var from client.ResumeToken
	k.eachSession(func(ctx context.Context) {
		if k.IntN(8) == 0 {
			from = client.ResumeToken{}
		}
		begin := k.w.host.Now()
		for b, err := range k.client.Watch(ctx, k.prefix, from) {
			k.deliveries = append(k.deliveries, delivery{b, err, begin, k.w.host.Now()})
			if err == nil || isDenial(err) {
				k.successes.Store(requiredSuccesses)
			}
			if err == nil {
				_ = k.w.served(wire.OpWatch, nil)
				from = b.ResumeToken
				k.stall(ctx)
			}
		}
	})
}

// check requires that each batch leads to the contents at its instance, that the watch has skipped no instance
// that changed the contents, and that the changes arrive in time.
func (k *nativeWatcher) check(v *verifier) {
	var copied client.Copy
	var changedAt int64
	for _, d := range k.deliveries {
		before := core.Instance(copied.ResumeToken.Instance)
		if due, overdue := v.overdue(d.at, max(d.begin, changedAt)); overdue &&
			!k.hasContents(v, &copied, before+1, v.Log.AppliedAt(due)) {
			v.errorf("watch deadline: by %s, %s had not received the changes up to %s", history.FormatTime(d.at),
				k.name, history.FormatTime(due))
		}
		if d.err != nil {
			k.checkEnd(v, d)
			continue
		}
		at := core.Instance(d.ResumeToken.Instance)
		switch {
		case at > v.Log.AppliedAt(d.at):
			v.errorf("watch: %s received instance %d before any node had applied it", k.name, at)
			return
		case d.Reset || d.Content || d.ResumeToken.Partial:
		case at < before || at == before && len(d.Changes) > 0:
			v.errorf("watch order: %s received instance %d after instance %d", k.name, at, before)
		case at > before && !k.hasContents(v, &copied, before+1, at-1):
			v.errorf("watch completeness: %s went from instance %d to %d without the changes in between", k.name,
				before, at)
		}
		copied.Apply(d.Batch)
		if !d.ResumeToken.Partial && !k.hasContents(v, &copied, at, at) {
			v.errorf("watch contents: after the batch for instance %d, %s has other entries than the store", at, k.name)
		}
		if len(d.Changes) > 0 {
			changedAt = d.at
			describe := func() string { return fmt.Sprintf("the role with which %s received instance %d", k.name, at) }
			addObservation(v.Record, d.begin, d.at, local, describe, func(s state) bool {
				return s.Applied() >= at && k.mayRead(s)
			})
		}
	}
}

func (k *nativeWatcher) checkEnd(v *verifier, d delivery) {
	switch {
	case isDenial(d.err):
		describe := func() string {
			return fmt.Sprintf("the error %q of %s at %s", d.err, k.name, history.FormatTime(d.at))
		}
		addObservation(v.Record, d.begin, d.at, local, describe, func(s state) bool {
			return k.user == guest && !k.mayRead(s)
		})
	case !errors.Is(d.err, context.Canceled):
		v.errorf("watch: %s was ended at %s: %v", k.name, history.FormatTime(d.at), d.err)
	}
}

func (k *nativeWatcher) mayRead(s state) bool {
	return s.Policy().Require(k.user, command.Grant{Role: command.RoleRead, Prefix: k.prefix}) == nil
}

// hasContents reports whether the prefix had the contents of the copy after each instance from first to last.
func (k *nativeWatcher) hasContents(v *verifier, copied *client.Copy, first, last core.Instance) bool {
	for i := first; i <= last; i++ {
		// Most instances do not concern the native key space.
		isNative := func(s *history.Step) bool { return s.Etcd == nil }
		if s := stateAfter(v.Log, i); i == first || s.executed(isNative) {
			if !maps.EqualFunc(copied.Entries, s.nativeEntries(k.prefix), bytes.Equal) {
				return false
			}
		}
	}
	return true
}
