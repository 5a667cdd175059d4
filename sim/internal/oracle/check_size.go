package oracle

import (
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// LiveData applies the chosen values to the reference models of both key spaces, for the check size-limit. The
// instances that its methods take must be chosen.
type LiveData struct {
	log    *ChosenLog
	native []model.Model // indexed by instance
	etcd   *MVCC
}

// NewLiveData returns a LiveData that follows the values chosen in g.
func NewLiveData(g *ChosenLog) *LiveData {
	return &LiveData{log: g, native: []model.Model{*model.New(config.Functions())}, etcd: NewMVCC(g)}
}

func (d *LiveData) nativeEntries(i core.Instance) []command.Entry {
	for next := core.Instance(len(d.native)); next <= i; next++ {
		m := d.native[next-1]
		for _, encoded := range d.log.Executed(next) {
			u, err := command.Decode(encoded)
			_, bare := command.Caller(u)
			if _, isEtcd := bare.(command.MVCCUpdate); err == nil && !isEtcd {
				m.Apply(u)
			}
		}
		d.native = append(d.native, m)
	}
	return d.native[i].Entries()
}

func (d *LiveData) etcdEntries(i core.Instance, span mvcc.Span) []mvcc.Entry {
	m := d.etcd.After(i)
	return m.Entries(span, m.Revision())
}

// Size returns the size in bytes of the keys and values after instance i. An etcd key also counts the head of its
// record. History and leases count nothing.
func (d *LiveData) Size(i core.Instance) (bytes int64) {
	for _, e := range d.nativeEntries(i) {
		bytes += int64(len(e.Key) + len(e.Value))
	}
	for _, e := range d.etcdEntries(i, mvcc.Span{Key: "\x00", End: mvcc.NoEnd}) {
		bytes += int64(len(e.Key) + recordBytes(e))
	}
	return bytes
}

// recordBytes returns the size of the record of e, whose format is documented in kvstore/mvcc/version.go.
func recordBytes(e mvcc.Entry) int {
	var head []byte
	for _, n := range []int64{e.CreateRevision, e.ModRevision, e.Version, e.Lease, int64(len(e.Value))} {
		head = binary.AppendVarint(head, n)
	}
	size := len(head) + len(e.Value)
	if size > mvcc.MaxPlainBytes {
		size += 2 // the mark of a split record and the length of its head
	}
	return size
}

// An Effect describes how an update may change the size of the live data.
type Effect uint8

// An update has the greatest Effect of its steps and branches, regardless of its conditions.
const (
	WritesNothing Effect = iota // writes no value, although it may delete some
	Overwrites                  // replaces a value with one that is not longer
	AddsData                    // creates a key, lengthens a value or calls a user function
)

// EffectOf returns the Effect of u on the state after instance i.
func (d *LiveData) EffectOf(i core.Instance, u command.Update) (effect Effect) {
	switch _, u := command.Caller(u); u := u.(type) {
	case command.UserFunction:
		return AddsData
	case command.Set:
		return d.effectOfWrite(i, u.Key, command.Some(u.Value))
	case command.Confirm:
		return d.effectOfWrite(i, u.Key, command.Some(u.Value))
	case command.TestAndSet:
		return d.effectOfWrite(i, u.Key, u.Wanted)
	case command.Replace:
		return d.effectOfWrite(i, u.Key, u.Wanted)
	case command.Sequence:
		for _, step := range u.Updates {
			effect = max(effect, d.EffectOf(i, step))
		}
	case command.MVCCUpdate:
		if request, err := mvcc.Decode(u.Request); err == nil {
			return d.effectOfRequest(i, request)
		}
	default:
	}
	return effect
}

func (d *LiveData) effectOfWrite(i core.Instance, key string, value command.Option) Effect {
	if !value.Some {
		return WritesNothing
	}
	fits := func(e command.Entry) bool { return e.Key == key && len(value.Bytes) <= len(e.Value) }
	if slices.ContainsFunc(d.nativeEntries(i), fits) {
		return Overwrites
	}
	return AddsData
}

func (d *LiveData) effectOfRequest(i core.Instance, request mvcc.Request) (effect Effect) {
	switch r := request.(type) {
	case mvcc.Put:
		if old := d.etcdEntries(i, mvcc.Span{Key: r.Key}); len(old) > 0 && len(r.Value) <= len(old[0].Value) {
			return Overwrites
		}
		return AddsData
	case mvcc.Txn:
		for _, step := range slices.Concat(r.Then, r.Else) {
			effect = max(effect, d.effectOfRequest(i, step))
		}
	default:
	}
	return effect
}
