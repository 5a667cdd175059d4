package history

import (
	"bytes"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A Write is the net effect of one update on one key. Before and After may be equal.
type Write struct {
	Etcd          bool
	Key           string
	Before, After command.Option
	// LeaseBefore and LeaseAfter are the IDs of the etcd lease that the key is attached to, or 0.
	LeaseBefore, LeaseAfter int64
}

func newWrite(e kvstore.Effect) Write {
	w := Write{Etcd: e.MVCC, Key: strings.Clone(e.Key), LeaseBefore: e.Before.Lease, LeaseAfter: e.After.Lease}
	if e.Kind != kvstore.Created {
		w.Before = command.Some(bytes.Clone(e.Before.Value))
	}
	if e.Kind != kvstore.Deleted {
		w.After = command.Some(bytes.Clone(e.After.Value))
	}
	return w
}

// Span returns the span that contains only the key of w.
func (w Write) Span() Span { return Span{Etcd: w.Etcd, Span: mvcc.Span{Key: w.Key}} }

// mergeWrites combines the writes of each key into one, which takes the position of the first.
func mergeWrites(writes []Write) (merged []Write) {
	index := map[Span]int{} // only used for lookups
	for _, w := range writes {
		if i, repeated := index[w.Span()]; repeated {
			merged[i].After = w.After
			merged[i].LeaseAfter = w.LeaseAfter
			continue
		}
		index[w.Span()] = len(merged)
		merged = append(merged, w)
	}
	return merged
}

// A change is a write to one key, as a watch reports it.
type change struct {
	position int64 // revision or instance, as in a Watch
	at       int64
	key      string
	deleted  bool // set only in the etcd key space
	lease    int64
}

// etcdChanges returns all changes of the etcd key space in order.
func (l *Log) etcdChanges() (changes []change) {
	for _, s := range l.Steps() {
		for _, w := range s.Writes {
			if w.Etcd {
				changes = append(changes, change{position: s.EtcdResult.Revision, at: s.At, key: w.Key,
					deleted: !w.After.Some, lease: w.LeaseAfter})
			}
		}
	}
	return changes
}

// nativeChanges returns the differences that instance i has made to the native keys with the given prefix.
func (l *Log) nativeChanges(prefix string, i core.Instance) (changes []change) {
	var writes []Write
	for _, s := range l.stepsAfter(i - 1) {
		if s.Instance > i {
			break
		}
		writes = append(writes, s.Writes...)
	}
	for _, w := range mergeWrites(writes) {
		if !w.Etcd && strings.HasPrefix(w.Key, prefix) && !w.Before.Equal(w.After) {
			changes = append(changes, change{position: int64(i), at: l.times[i-1], key: w.Key})
		}
	}
	return changes
}
