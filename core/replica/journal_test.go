package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// journal is a state machine that records the applied updates. Its checkpoints alternate between
// two files.
type journal struct {
	unused int64 // free space in the store file
	chores int   // slices that change nothing
	parts  int   // slices of the next checkpoint before the one that writes, each of which frees memory
	d      disk.Disk
	freeze int // updates between freeze points, or 0 for none
	needs  int64
	size   int64 // reported size of its checkpoint

	kept
	owner     core.Incarnation
	since     int // updates since the last freeze point
	active    int // updates since the last freeze
	dirty     bool
	frozen    *kept
	slots     [2]kept
	imported  bool
	wrote     bool // whether this process has written a checkpoint
	full      bool // makes Full return true
	spoil     bool // makes all further results and digests wrong
	marks     []core.Digest
	aside     []string
	keptAside []kept // checkpoints that an import has kept
	work      []core.UpdateWork
	totalWork int64
	live      int // views not released
	viewed    int // live views at the time when a snapshot was adopted

	importsFail  bool  // makes imports fail for lack of space
	workPerApply int64 // increase of totalWork for each instance
}

// kept is the content of a checkpoint.
type kept struct {
	Log     core.LogState
	At      core.Instance
	Updates []string
	From    bool // whether it came from a snapshot
	Owner   core.Incarnation
	Serial  int
}

func openJournal(d disk.Disk, freeze int) *journal {
	j := &journal{d: d, freeze: freeze}
	for k := range j.slots {
		f, err := d.Open(slotName(k))
		if err != nil {
			continue
		}
		size, _ := f.Size()
		b := make([]byte, size)
		f.ReadAt(b, 0)
		json.Unmarshal(b, &j.slots[k])
		f.Close()
		if s := &j.slots[k]; s.Serial > j.Serial {
			j.kept = *s
			j.Updates = slices.Clone(s.Updates)
		}
	}
	j.owner = j.kept.Owner
	if j.At > 0 {
		j.recordDigest()
	}
	return j
}

func (j *journal) recordDigest() {
	m := core.Digest{Instance: j.At, Kind: core.DigestChain}
	m.Sum[0] = byte(len(j.Updates))
	if j.spoil {
		m.Sum[1] = 1
	}
	j.marks = append(j.marks, m)
}

func slotName(k int) string { return fmt.Sprintf("state.%d", k) }

// write puts a checkpoint into the older slot.
func (j *journal) write(s kept) error {
	j.wrote = true
	k := s.Serial % 2
	b, _ := json.Marshal(s)
	f, err := j.d.Create("state.part")
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return err
	}
	if err := errors.Join(j.d.Rename("state.part", slotName(k)), j.d.SyncDir(".")); err != nil {
		return err
	}
	j.slots[k] = s
	return nil
}

func (j *journal) Owner() core.Incarnation { return j.owner }

func (j *journal) Keep(core.Incarnation) error { return fmt.Errorf("the state belongs to another log") }

func (j *journal) Bind(i core.Incarnation) error {
	if !j.owner.IsZero() && j.owner != i {
		return fmt.Errorf("the state belongs to another log")
	}
	j.owner = i
	return nil
}

func (j *journal) ReadAhead([]core.Entry) int { return 1 }

// Work reports that every update whose text begins with "costly" has read 100 MiB. The work of
// an update that begins with "heavy" is the most that causes no pause.
func (j *journal) Work() []core.UpdateWork { return j.work }

func (j *journal) TotalWork() int64 { return j.totalWork }

func (j *journal) Validate(u []byte) error {
	if len(u) == 0 {
		return fmt.Errorf("empty update")
	}
	return nil
}

func (j *journal) Functions() []string { return nil }

func (j *journal) Grows(u []byte) bool { return u[0] != '-' }

func (j *journal) Apply(t core.Transition, _ bool) ([]any, error) {
	i := t.Instance
	if i != j.At+1 {
		panic(fmt.Sprintf("applied %d after %d", i, j.At))
	}
	j.At, j.dirty = i, true
	j.Log = t.After
	var results []any
	j.work = nil
	j.totalWork += j.workPerApply
	for k, u := range t.Updates {
		if strings.HasPrefix(string(u), "costly") {
			j.work = append(j.work, core.UpdateWork{Index: k, Work: 100 << 20})
		}
		if strings.HasPrefix(string(u), "heavy") {
			j.work = append(j.work, core.UpdateWork{Index: k, Work: admission.CostlyWork})
		}
		j.Updates = append(j.Updates, string(u))
		results = append(results, len(j.Updates))
		j.since++
		j.active++
	}
	j.recordDigest()
	if t.Value.Kind() == core.KindCheckpoint || j.freeze > 0 && j.since >= j.freeze {
		j.freezeNow()
	}
	return results, nil
}

func (j *journal) freezeNow() {
	j.since, j.dirty = 0, false
	if j.frozen == nil {
		j.frozen = &kept{At: j.At, Log: j.Log, Updates: slices.Clone(j.Updates), Owner: j.owner, Serial: j.Serial + 1}
		j.Serial++
		j.active = 0
	}
}

func (j *journal) Applied() core.Instance  { return j.At }
func (j *journal) LogState() core.LogState { return j.Log }
func (j *journal) Dirty() bool             { return j.dirty }
func (j *journal) Need() int64             { return j.needs + int64(len(j.Updates)) }
func (j *journal) Free() (uint64, error)   { return j.d.Free() }
func (j *journal) Shrink()                 { j.chores += 3 }
func (j *journal) Installed() bool         { return j.newest().From }

func (j *journal) Immutable() core.Instance {
	if j.frozen == nil {
		return 0
	}
	return j.frozen.At
}

func (j *journal) Full() bool {
	return j.full || j.freeze > 0 && j.active >= 2*j.freeze && j.frozen != nil
}

func (j *journal) Freeze() bool {
	newest, older := j.Checkpoints()
	if j.frozen != nil || newest == j.At && older == j.At && (j.wrote || j.At == 0) {
		return false
	}
	dirty := j.dirty
	j.freezeNow()
	j.dirty = dirty // as in the store, only a freeze point resets it
	return true
}

type slice struct {
	j     *journal
	chore bool // changes nothing
	err   error
}

func (s *slice) Run() {
	if !s.chore {
		s.err = s.j.write(*s.j.frozen)
	}
}

func (j *journal) NextSlice(log bool) core.Slice {
	switch {
	case j.frozen != nil && log && j.parts > 0:
		j.parts--
		return &slice{j: j, chore: true}
	case j.frozen != nil && log:
		return &slice{j: j}
	case j.chores > 0:
		j.chores--
		return &slice{j: j, chore: true}
	default:
		return nil
	}
}

func (j *journal) FinishSlice(s core.Slice) error {
	if err := s.(*slice).err; err != nil {
		return err
	}
	if s.(*slice).chore {
		j.active = 0
		return nil
	}
	j.frozen = nil
	return nil
}

func (j *journal) newest() *kept {
	if j.slots[0].Serial > j.slots[1].Serial {
		return &j.slots[0]
	}
	return &j.slots[1]
}

func (j *journal) Checkpoints() (newest, older core.Instance) {
	n := j.newest()
	if n == &j.slots[0] {
		return n.At, j.slots[1].At
	}
	return n.At, j.slots[0].At
}

func (j *journal) Digests() []core.Digest {
	m := j.marks
	j.marks = nil
	return m
}

// page is a view.
type page struct {
	j       *journal
	updates []string
	count   int
}

// MeasureData counts the bytes of the updates. A position is the index of an update.
func (p *page) MeasureData(from []byte, keys int) (bytes int64, next []byte, err error) {
	first, _ := strconv.Atoi(string(from))
	end := min(first+keys, len(p.updates))
	for _, u := range p.updates[min(first, end):end] {
		bytes += int64(len(u))
	}
	if end < len(p.updates) {
		next = []byte(strconv.Itoa(end))
	}
	return bytes, next, nil
}

// AddsData treats an update that starts with "=" as an overwrite.
func (p *page) AddsData(update []byte) bool { return update[0] != '=' }

func (p *page) Retain() bool {
	if p.count == 0 {
		return false
	}
	p.count++
	return true
}

func (p *page) Release() {
	if p.count--; p.count < 0 {
		panic("a view was released twice")
	}
	if p.count == 0 {
		p.j.live--
	}
}

func (j *journal) View() View {
	j.live++
	return &page{j, slices.Clone(j.Updates), 1}
}

func (j *journal) CheckpointBytes() int64 { return j.size }

// journalExport reads one update per chunk.
type journalExport struct{ k kept }

func (j *journal) Export() core.Export {
	if n := j.newest(); n.At > 0 {
		return &journalExport{*n}
	}
	return nil
}

func (e *journalExport) Instance() core.Instance { return e.k.At }
func (e *journalExport) Manifest() []byte {
	b, _ := json.Marshal(kept{At: e.k.At, Log: e.k.Log, Serial: len(e.k.Updates)})
	return b
}
func (e *journalExport) Close() {}
func (e *journalExport) Read(after []byte, begin bool, _ int) (chunk, last []byte, done bool, err error) {
	k := 0
	if !begin {
		fmt.Sscan(string(after), &k)
		k++
	}
	if k >= len(e.k.Updates) {
		return nil, after, true, nil
	}
	return []byte(e.k.Updates[k]), fmt.Appendf(nil, "%d", k), k == len(e.k.Updates)-1, nil
}

type journalImport struct {
	j      *journal
	want   kept
	got    []string
	keepAs string
}

func (j *journal) Import(manifest []byte, keepAs string) (core.Import, error) {
	i := &journalImport{j: j, keepAs: keepAs}
	return i, json.Unmarshal(manifest, &i.want)
}

func (i *journalImport) Instance() core.Instance { return i.want.At }
func (i *journalImport) After() ([]byte, bool) {
	if len(i.got) == 0 {
		return nil, true
	}
	return fmt.Appendf(nil, "%d", len(i.got)-1), false
}

// A journal computes no digests, so it does not keep the mark of an unverified copy.
func (j *journal) UnverifiedCopy() bool     { return false }
func (j *journal) MarkVerified()            {}
func (i *journalImport) SetUnverified(bool) {}

func (i *journalImport) Progress() (entries, total uint64) { return uint64(len(i.got)), 0 }

func (i *journalImport) Add(chunk []byte) error {
	if i.j.importsFail {
		return disk.ErrFull
	}
	if len(chunk) > 0 {
		i.got = append(i.got, string(bytes.Clone(chunk)))
	}
	return nil
}

func (i *journalImport) Finish() error {
	if len(i.got) != i.want.Serial {
		return fmt.Errorf("%w: %d updates, the manifest says %d", core.ErrSnapshot, len(i.got), i.want.Serial)
	}
	i.j.imported = true
	if i.keepAs != "" {
		i.j.keptAside = append(i.j.keptAside, *i.j.newest())
	}
	return i.j.write(kept{At: i.want.At, Log: i.want.Log, Updates: i.got, From: true,
		Owner: i.j.owner, Serial: i.j.Serial + 1})
}

func (i *journalImport) Abort() {}

func (j *journal) Adopt(core.Incoming) error {
	j.viewed = j.live
	j.kept, j.frozen, j.since, j.dirty = *j.newest(), nil, 0, false
	j.active = 0
	j.Updates = slices.Clone(j.Updates)
	return nil
}

func (j *journal) Reset(label string) error {
	j.aside = append(j.aside, label)
	j.kept, j.frozen, j.slots, j.spoil = kept{Serial: j.Serial}, nil, [2]kept{}, false
	return nil
}

func (j *journal) FileBytes() int64 { return j.size + j.unused }

func (j *journal) Discard() error {
	j.kept, j.frozen, j.slots = kept{Serial: j.Serial}, nil, [2]kept{}
	return nil
}

// A journal is never damaged. The simulator tests the repair of a real store.
func (*journal) Damage() error                      { return nil }
func (*journal) Halted() (apply, checkpoints bool)  { return false, false }
func (*journal) Detached() bool                     { return false }
func (*journal) Scrub([]byte, int64) core.ScrubStep { return nil }
func (*journal) Copy() (core.Replacement, error)    { return nil, errors.ErrUnsupported }
func (*journal) Replay() (core.Replacement, error)  { return nil, errors.ErrUnsupported }

func (j *journal) Close() error { return nil }

func (*journal) LeaderTasks() core.LeaderTasks { return noLeaderTasks{} }

type noLeaderTasks struct{}

func (noLeaderTasks) History() (uint64, bool)          { return 0, true }
func (noLeaderTasks) HoldsUpdates() bool               { return false }
func (noLeaderTasks) LimitHistory(uint64)              {}
func (noLeaderTasks) Observe(core.Time)                {}
func (noLeaderTasks) Lead(core.Time, core.Ballot)      {}
func (noLeaderTasks) Due() core.Time                   { return core.Never }
func (noLeaderTasks) Updates(core.Time) [][]byte       { return nil }
func (noLeaderTasks) Proposed(core.Instance, [][]byte) {}
func (noLeaderTasks) DeferCostly(core.Time)            {}

// Query returns the query, whose result depends on all instances unless it is "independent".
func (noLeaderTasks) Query(_ core.Time, query []byte) ([]byte, core.Instance, bool) {
	if string(query) == "independent" {
		return query, 0, true
	}
	return query, 1 << 60, true
}
