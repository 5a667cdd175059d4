package history

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A change is a write to one key, according to the reference store.
type change struct {
	position int64 // revision or instance, as in a Watch
	at       int64
	key      string
	deleted  bool // set only in the etcd key space
	lease    int64
}

// etcdChanges returns all changes of the etcd key space in order. It reads each change from the state right
// after its instance, because later states may be compacted.
func (l *Log) etcdChanges() (changes []change) {
	w := mvcc.Watcher{Span: mvcc.Span{End: mvcc.NoEnd}}
	for _, s := range l.Steps() {
		for s.Etcd != nil && w.Cursor < s.EtcdResult.Revision {
			batch, err := w.Next(l.View(s.Instance).MVCC(), mvcc.QuietRange{}, math.MaxInt)
			if err != nil || !batch.More {
				w.Cursor = max(w.Cursor, s.EtcdResult.Revision)
			}
			for _, e := range batch.Events {
				changes = append(changes,
					change{position: e.Entry.ModRevision, at: s.At, key: e.Entry.Key, deleted: e.Deleted, lease: e.Entry.Lease})
			}
		}
	}
	return changes
}

// nativeChanges returns the differences that instance i has made to the native keys with the given prefix.
func (l *Log) nativeChanges(prefix string, i core.Instance) (changes []change) {
	differing := l.nativeEntries(prefix, i-1)
	for key, value := range l.nativeEntries(prefix, i) {
		if old, existed := differing[key]; existed && bytes.Equal(old, value) {
			delete(differing, key)
		} else {
			differing[key] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(differing)) {
		changes = append(changes, change{position: int64(i), at: l.times[i-1], key: key})
	}
	return changes
}

func (l *Log) nativeEntries(prefix string, i core.Instance) map[string][]byte {
	entries := map[string][]byte{}
	// A store in memory has no read errors.
	_ = l.View(i).Ascend(command.Including(prefix), command.Open(), -1, func(key string, value []byte) {
		if strings.HasPrefix(key, prefix) {
			entries[key] = value
		}
	})
	return entries
}
