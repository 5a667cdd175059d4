package kvstore

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// observed is a copy of the arguments of a call to Observer.Effect.
type observed struct {
	index                int
	user                 string
	mvcc                 bool
	kind                 EffectKind
	key, previous, value string
}

// observe makes s append its effects on keys to the returned slice.
func observe(s *Store, keys Selection) *[]observed {
	var all []observed
	s.Observe(Observer{Keys: keys, Values: true, Effect: func(c Cause, e Effect) bool {
		all = append(all, observed{c.Index, c.User, e.MVCC, e.Kind, strings.Clone(e.Key), string(e.Before.Value), string(e.After.Value)})
		return true
	}})
	return &all
}

var everyKey = Selection{Prefix: true}

// anyMVCCRequest draws a request that changes keys or compacts their history.
func anyMVCCRequest(t *rapid.T, twin *revisions.Model) mvcc.Request {
	key := rapid.StringOfN(rapid.RuneFrom([]rune{'a', 'b'}), 1, 3, -1)
	lease := rapid.Int64Range(1, 2).Draw(t, "lease")
	put := mvcc.Put{Key: key.Draw(t, "key"), Value: anyValue.Draw(t, "value"), Lease: lease * rapid.Int64Range(0, 1).Draw(t, "leased")}
	remove := mvcc.DeleteRange{Span: mvcc.Span{Key: key.Draw(t, "from"), End: rapid.SampledFrom([]string{"", "b", mvcc.NoEnd}).Draw(t, "end")}}
	exists := mvcc.Compare{Span: mvcc.Span{Key: put.Key}, Field: mvcc.FieldVersion, Relation: mvcc.Greater}
	return rapid.SampledFrom([]mvcc.Request{
		put, put, put, put, remove,
		mvcc.Txn{If: []mvcc.Compare{exists}, Then: []mvcc.Request{remove}, Else: []mvcc.Request{put, mvcc.Put{Key: "c", Lease: lease}}},
		mvcc.Grant{ID: lease, TTL: 5},
		mvcc.Revoke{ID: lease},
		mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: lease, Serial: rapid.Int64Range(1, 3).Draw(t, "serial")}}},
		mvcc.Compact{Revision: twin.Revision()},
	}).Draw(t, "request")
}

// selectedIn returns the selected entries of the model.
func selectedIn(twin *model.Model, keys Selection) map[string]string {
	selected := map[string]string{}
	for _, e := range twin.Entries() {
		if e.Key == keys.Key || keys.Prefix && strings.HasPrefix(e.Key, keys.Key) {
			selected[e.Key] = string(e.Value)
		}
	}
	return selected
}

// requireNativeEffects applies u to the model, and checks that the effects lead from the selected
// entries before u to those after u.
func requireNativeEffects(t *rapid.T, twin *model.Model, keys Selection, u command.Update, effects []observed) {
	state := selectedIn(twin, keys)
	if twin.Apply(u).Code != command.CodeOK {
		require.Empty(t, effects)
	}
	for _, e := range effects {
		previous, existed := state[e.key]
		require.False(t, e.mvcc)
		require.Equal(t, existed, e.kind != Created, "%+v", e)
		require.Equal(t, previous, e.previous)
		state[e.key] = e.value
		if e.kind == Deleted {
			delete(state, e.key)
		}
	}
	require.True(t, maps.Equal(selectedIn(twin, keys), state), "%#v had the effects %+v", u, effects)
}

// requireMVCCEffects applies request to the model, and checks that the effects are its events.
func requireMVCCEffects(t *rapid.T, twin *revisions.Model, keys Selection, request mvcc.Request, effects []observed) {
	before := twin.Revision()
	twin.Apply(request)
	var want, got []observed
	if twin.Revision() > before {
		for _, event := range twin.Events(twin.Revision()) {
			e := observed{mvcc: true, kind: Modified, key: event.Entry.Key, previous: string(event.Previous.Value), value: string(event.Entry.Value)}
			if event.Deleted {
				e.kind = Deleted
			} else if event.Previous.Version == 0 {
				e.kind = Created
			}
			if keys.Contains(e.key) {
				want = append(want, e)
			}
		}
	}
	for _, e := range effects {
		got = append(got, observed{mvcc: e.mvcc, kind: e.kind, key: e.key, previous: e.previous, value: e.value})
	}
	require.Equal(t, want, got)
}

func TestObserve_EffectsAgreeWithTheModels(t *testing.T) {
	eachKind(t, func(t *testing.T, create func(Options) *Store) {
		rapid.Check(t, func(t *rapid.T) {
			store, unobserved := create(functions()), create(functions())
			native, etcd := model.New(functions().Functions), revisions.New()
			applyValue(store, updatesValue(enableRevisions))
			applyValue(unobserved, updatesValue(enableRevisions))
			keys := Selection{Key: rapid.OneOf(rapid.Just(""), genKey, anyKey).Draw(t, "key"), Prefix: rapid.IntRange(0, 3).Draw(t, "prefix") > 0}
			effects := observe(store, keys)
			for range 10 {
				*effects = nil
				updates := rapid.SliceOfN(anyUpdate(2), 4, 10).Draw(t, "batch")
				requests := make([]mvcc.Request, len(updates))
				encoded := make([][]byte, len(updates))
				for n := range updates {
					if rapid.Bool().Draw(t, "mvcc") {
						requests[n] = anyMVCCRequest(t, etcd)
						updates[n] = envelope(requests[n])
					}
					encoded[n] = command.Encode(command.UpdateAs{User: fmt.Sprint("user", n), Update: updates[n]})
				}
				apply(store, encoded)
				apply(unobserved, encoded)
				require.Equal(t, unobserved.Chain(), store.Chain())
				rest := *effects
				for n, u := range updates {
					count := 0
					for ; count < len(rest) && rest[count].index == n; count++ {
						require.Equal(t, fmt.Sprint("user", n), rest[count].user)
					}
					if requests[n] != nil {
						requireMVCCEffects(t, etcd, keys, requests[n], rest[:count])
					} else {
						requireNativeEffects(t, native, keys, u, rest[:count])
					}
					rest = rest[count:]
				}
				require.Empty(t, rest)
			}
			exported := map[string]string{}
			require.NoError(t, view(store).EachSelected(keys, false, func(e mvcc.Entry) bool {
				exported[e.Key] = string(e.Value)
				return true
			}))
			require.Equal(t, selectedIn(native, keys), exported)
		})
	})
}

func TestObserve_DeniedAndFencedUpdatesHaveNoEffects(t *testing.T) {
	s := addTenants(t, New(Options{}))
	applyValue(s, core.BarrierValue(atFence, 7))
	effects := observe(s, everyKey)
	require.Equal(t, command.CodeDenied, applyAs(s, "bob", set("a", "1")))
	require.Error(t, executeAs(s, "bob", mvcc.Put{Key: "a"}))
	allowed := [][]byte{command.Encode(command.UpdateAs{User: "bob", Update: set("b", "1")})}
	run := []core.ForwardedRun{{Origin: 1, First: 1, Count: 1}}
	applyValue(s, core.ForwardedValue(belowFence, 0, run, allowed))
	require.Empty(t, *effects)
	applyValue(s, core.ForwardedValue(atFence, 0, run, allowed))
	require.Equal(t, []observed{{user: "bob", kind: Created, key: "b", value: "1"}}, *effects)
}

func TestObserve_LosesNothingOfAnUpdateThatExceedsTheChangeFeed(t *testing.T) {
	eachKind(t, func(t *testing.T, create func(Options) *Store) {
		s := create(Options{ChangeFeedBytes: 1000})
		var steps []command.Update
		for n := range 3000 {
			steps = append(steps, set(fmt.Sprintf("user/%04d", n), "value"))
		}
		effects := observe(s, Selection{Key: "user/1", Prefix: true})
		applyValue(s, updatesValue(seq(steps...)))
		require.Len(t, *effects, 1000)
		settle(s)
		applyValue(s, updatesValue(command.DeletePrefix{Prefix: "u"}))
		require.Len(t, *effects, 2000)
		require.Equal(t, observed{user: command.Anonymous, kind: Deleted, key: "user/1999", previous: "value"}, (*effects)[1999])
	})
}

func TestObserve_ReportsChangesOfTheMVCCStoreThatNoRequestNames(t *testing.T) {
	s := storeWithOwners(t)
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 1, TTL: 5}))
	require.NoError(t, executeAs(s, "bob", mvcc.Put{Key: "b", Lease: 1}))
	effects := observe(s, everyKey)
	require.Zero(t, applyAs(s, "root", command.RevokeLeases{User: "bob"}))
	require.Equal(t, []observed{{user: "root", mvcc: true, kind: Deleted, key: "b"}}, *effects)
}

func TestObserve_EndsWhenTheObserverReturnsFalse(t *testing.T) {
	s := New(Options{})
	applySets(s, "a", "b", "c")
	calls := 0
	s.Observe(Observer{Keys: everyKey, Effect: func(Cause, Effect) bool {
		calls++
		return false
	}})
	applyValue(s, updatesValue(command.DeletePrefix{}, set("d", "")))
	require.Equal(t, 1, calls)
	require.Equal(t, 1, keyCount(view(s)))
}
