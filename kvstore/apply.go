package kvstore

import (
	"cmp"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Apply implements core.StateMachine: one result per update of a batch, none for control
// entries. A result is a command.Result, or a *Pending whose value is still to be read. A
// value that can't be decoded changes nothing. After an error the store is of no more use.
func (s *Store) Apply(i core.Instance, v core.Value, wanted bool) ([]any, error) {
	if i != s.applied+1 {
		panic(fmt.Sprintf("kvstore: instance %d applied after %d", i, s.applied))
	}
	if s.broken != nil {
		return nil, s.broken
	}
	table := &s.txn.table
	table.base = s.base.acquire()
	table.entries, table.bytes = 0, 0
	results, updates := s.execute(i, v, wanted)
	table.base.release()
	table.base = nil
	if table.err != nil {
		for _, r := range results {
			core.ReleaseResult(r)
		}
		s.failedReads.Add(1)
		s.broken = s.explained(fmt.Errorf("kvstore: %s: instance %d can't be applied: %w", s.opts.Path, i, table.err))
		return nil, s.broken
	}
	s.applied = i
	s.count(v, updates)
	if s.isPoint(v) {
		s.freezePoint()
	} else if i%chainMarkEvery == 0 {
		s.addMark()
	}
	s.watchMemory()
	s.watchRoom()
	return results, nil
}

// watchMemory freezes a table that is as large as it may get on a node with little memory.
func (s *Store) watchMemory() {
	c, n := &s.counters, s.opts.TablesPerPoint
	full := c.held*n >= s.opts.FreezeEntries || c.heldSize*n >= s.opts.FreezeBytes
	if b := s.base.p.Load(); n > 1 && full && b.root != nil && b.frozen == nil {
		s.freeze(false)
	}
}

// execute carries out a value and adds it to the apply chain. It returns the results, if
// they are wanted, and the number of updates.
func (s *Store) execute(i core.Instance, v core.Value, wanted bool) (results []any, count int) {
	updates, err := v.Updates()
	if !v.IsBatch() || err != nil {
		s.chain.begin(i, 0)
		s.chain.bytes(v)
		s.chain.end()
		if v.Sets() && err == nil {
			setting := core.SettingAfter(s.Setting(), i, v)
			s.setting.Store(&setting)
		}
		return nil, 0
	}
	whole := chainsValues(v)
	s.txn.text = command.MaxTextBytes
	if whole {
		s.txn.text = chainedText
	}
	s.chain.begin(i, len(updates))
	if wanted {
		results = make([]any, len(updates))
	}
	for n, encoded := range updates {
		s.txn.long = ""
		o := s.update(encoded)
		var value []byte
		if whole && o.some {
			value = s.txn.table.read(&o.value)
		}
		s.chain.add(encoded, &o, cmp.Or(s.txn.long, o.Message), value, whole)
		if wanted {
			results[n] = s.result(&o)
		}
	}
	s.chain.end()
	return results, len(updates)
}

func (s *Store) update(encoded []byte) outcome {
	u, err := command.Decode(encoded)
	if err != nil {
		// Its text may differ between versions of the decoder, so it is not part of
		// the result.
		return outcome{Result: command.Failed(command.CodeUnknownFailure, command.UnknownFailureText)}
	}
	return s.txn.run(u)
}

// count adds an instance to the counters. An update counts as one entry even if
// it wrote nothing, and a value as long as it is: the log grows by it.
func (s *Store) count(v core.Value, updates int) {
	if updates == 0 {
		return
	}
	entries, bytes := uint64(max(updates, s.txn.table.entries)), uint64(max(len(v), s.txn.table.bytes))
	c := &s.counters
	c.entries, c.bytes = c.entries+entries, c.bytes+bytes
	c.held, c.heldSize = c.held+entries, c.heldSize+bytes
}

// chainMarkEvery is how many instances lie between two marks of the apply chain,
// if no freeze point comes first.
const chainMarkEvery = 1024

// maxMarks bounds the marks that wait to be asked for; the newest are kept.
const maxMarks = 64

func (s *Store) addMark() {
	if len(s.marks) >= maxMarks {
		s.marks = append(s.marks[:0], s.marks[1:]...)
	}
	s.marks = append(s.marks, s.chain.value.mark(s.applied))
}

// isPoint reports whether the instance just applied is a freeze point.
func (s *Store) isPoint(v core.Value) bool {
	if v.Kind() == core.KindCheckpoint {
		_, err := v.Updates()
		return err == nil
	}
	return s.counters.entries >= s.opts.FreezeEntries || s.counters.bytes >= s.opts.FreezeBytes
}

// freezePoint ends a stretch of the history, which is the same on every node. A
// node that still writes the frozen table skips the point, and lets the active one
// grow.
func (s *Store) freezePoint() {
	s.counters.entries, s.counters.bytes = 0, 0
	s.addMark()
	if b := s.base.p.Load(); b.root != nil && b.frozen == nil {
		s.freeze(true)
	}
}

// freeze makes the active table the frozen one. The owner may put another tree
// into the base meanwhile, with the same content; nobody else freezes.
func (s *Store) freeze(point bool) {
	f := &frozen{layer: s.txn.table.layer, applied: s.applied, held: s.counters.held, heldSize: s.counters.heldSize,
		meta: meta{point: point, chain: s.chain.value, entries: s.counters.entries, bytes: s.counters.bytes, setting: s.Setting()}}
	s.txn.table.renew()
	s.counters.held, s.counters.heldSize, s.counters.looked = 0, 0, 0
	for {
		b := s.base.p.Load()
		if s.base.p.CompareAndSwap(b, &base{frozen: f, root: b.root, file: b.file}) {
			return
		}
	}
}

// roomEvery is how many entries are written between two looks at the disk.
const roomEvery = 1024

// watchRoom freezes a table while there is still room for its checkpoint, and for
// another one: the pages that the first frees can be used two checkpoints later. Deletes
// take room as well, a page each at worst, and are what makes room on a full disk.
func (s *Store) watchRoom() {
	b, c := s.base.p.Load(), &s.counters
	if b.root == nil || c.held < c.looked+roomEvery {
		return
	}
	c.looked = c.held
	free, err := s.opts.Disk.Free()
	s.tight = err == nil && 2*uint64(needOf(b.root.FileBytes(), &s.txn.table.layer, c.heldSize)) > free
	if s.tight && b.frozen == nil {
		s.freeze(false)
	}
}

// Applied implements core.StateMachine.
func (s *Store) Applied() core.Instance { return s.applied }

// Chain returns the apply chain after the last Apply. Not during Apply.
func (s *Store) Chain() Chain { return s.chain.value }

// Setting implements core.StateMachine.
func (s *Store) Setting() []byte {
	if p := s.setting.Load(); p != nil {
		return *p
	}
	return nil
}

// View implements core.StateMachine; it is a *View.
func (s *Store) View() core.View {
	v := &View{table: s.txn.table.publish(), base: s.base.acquire(), applied: s.applied, chain: s.chain.value, failed: &s.failedReads}
	v.count.Store(1)
	return v
}
