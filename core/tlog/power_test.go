package tlog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// fixedRun is a fixed run of a log that a test can interrupt at any point. It also serves as the
// model of the log's contents after each append.
type fixedRun struct {
	appends []recordedAppend
	acked   int // appends that FinishSync has reported as durable
	doubt   int // appends through the batch that is being synced
	ahead   int64
}

type recordedAppend struct {
	recs  []core.Record
	state core.HardState
}

// fixedRunOptions returns options with which the log rolls twice during a fixedRun.
func fixedRunOptions() Options {
	o := options()
	o.TLogMaxEntries = 6
	return o
}

func (h *fixedRun) options() Options {
	o := fixedRunOptions()
	o.Preallocate = h.ahead
	return o
}

// run executes the fixedRun on a disk until it is over or the node crashes.
func (h *fixedRun) run(d *simdisk.Mem) error {
	l, _, err := Open(d, h.options())
	if err != nil {
		return err
	}
	base := 0
	reopen := func() error {
		if err := l.Close(); err != nil {
			return err
		}
		base = h.acked
		l, _, err = Open(d, h.options())
		return err
	}
	add := func(state core.HardState, recs ...core.Record) {
		h.appends = append(h.appends, recordedAppend{recs, state})
		l.Append(recs, state, core.Position(len(h.appends)-base))
	}
	sync := func(j *SyncJob) error {
		h.doubt = len(h.appends)
		j.Run()
		p, err := l.FinishSync(j)
		if err != nil {
			return err
		}
		h.acked = base + int(p)
		return nil
	}
	g := genesisAtVersion(core.OldestVersion)
	adopted := core.Record{Kind: core.RecordAdopted, Bytes: []byte{3, 0, 0, 0, 0, 0, 0, 0}}
	big := string(make([]byte, 5000))
	steps := []func() error{
		func() error { add(promised(0, 0), g); return sync(l.NextSync()) },
		func() error { add(promised(1, 0)); return sync(l.NextSync()) },
		func() error { add(promised(1, 0), adopted, accepted(1, 1, "a")); return sync(l.NextSync()) },
		func() error {
			add(promised(1, 0), accepted(2, 1, "b"))
			add(promised(1, 1), accepted(3, 1, "c"+big), accepted(4, 1, "d"))
			return sync(l.NextSync())
		},
		func() error { return sync(l.NextSyncMarker()) },
		func() error { add(promised(2, 2), accepted(3, 2, "C"), accepted(4, 2, "D")); return sync(l.NextSync()) },
		func() error { add(promised(2, 4), accepted(5, 2, "e")); return sync(l.NextSync()) },
		func() error { add(promised(3, 4)); return sync(l.NextSync()) },
		reopen,
		func() error { add(promised(3, 5), accepted(6, 3, "f"), accepted(7, 3, "g")); return sync(l.NextSync()) },
		func() error { add(promised(3, 6), accepted(7, 3, "g")); return sync(l.NextSync()) },
		func() error { add(promised(3, 6), accepted(8, 3, "h"), accepted(9, 3, "i")); return sync(l.NextSync()) },
		func() error { add(promised(3, 9), accepted(10, 3, "j")); return sync(l.NextSync()) },
		reopen,
		reopen,
		func() error { add(promised(3, 10), accepted(11, 3, "k")); return sync(l.NextSync()) },
		func() error { return sync(l.NextSyncMarker()) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func genesisAtVersion(version byte) core.Record {
	g := testGenesis()
	g.Version = version
	return core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, g)}
}

func testGenesis() *core.Genesis {
	return &core.Genesis{ClusterID: "c", Cluster: core.Incarnation{1}, Alpha: 16, Version: core.OldestVersion,
		Voters: []core.Voter{{Name: "n1", Member: 1, Incarnation: core.Incarnation{2}}}}
}

// after returns the contents of the log after the first n appends.
func (h *fixedRun) after(n int) (state core.HardState, best map[core.Instance]core.Entry, genesis bool, adopted core.SeatSet) {
	best = map[core.Instance]core.Entry{}
	for _, a := range h.appends[:n] {
		state = a.state
		for _, r := range a.recs {
			switch r.Kind {
			case core.RecordGenesis:
				genesis = true
			case core.RecordAdopted:
				adopted |= core.SeatSet(endian.Uint64(r.Bytes))
			default:
				if !r.Ballot.Less(best[r.Instance].Ballot) {
					best[r.Instance] = core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes}
				}
			}
		}
	}
	return state, best, genesis, adopted
}

// check opens the disk after a crash, and returns an error if it differs from the model. The log
// must contain exactly the acknowledged appends, with or without the batch that was being synced.
func (h *fixedRun) check(d *simdisk.Mem) error {
	l, opened, err := Open(d, h.options())
	if err != nil {
		return err
	}
	if len(opened.Restored.Unknown) > 0 {
		return fmt.Errorf("a crash looks like damage: %v, %v", opened.Restored.Unknown, opened.Report)
	}
	err = h.compare(l, opened, h.acked)
	if err != nil && h.doubt > h.acked {
		err = errors.Join(err, h.compare(l, opened, h.doubt))
		if h.compare(l, opened, h.doubt) == nil {
			err = nil
		}
	}
	if err == nil {
		err = l.Close()
	}
	return err
}

func (h *fixedRun) compare(l *Log, opened *Opened, n int) error {
	state, best, genesis, adopted := h.after(n)
	r := opened.Restored
	if r.HardState != state || (r.Genesis != nil) != genesis || r.Adopted != adopted {
		return fmt.Errorf("after %d appends: state %+v, genesis %v, adopted %x; want %+v, %v, %x",
			n, r.HardState, r.Genesis != nil, r.Adopted, state, genesis, adopted)
	}
	if int(l.last) != len(best) {
		return fmt.Errorf("after %d appends: last %d, want %d", n, l.last, len(best))
	}
	if len(r.Entries) != len(best)-int(state.Commit) {
		return fmt.Errorf("after %d appends: %d entries above %d of %d", n, len(r.Entries), state.Commit, len(best))
	}
	for i := core.Instance(1); int(i) <= len(best); i++ {
		got := r.Entries
		if i <= state.Commit {
			j := l.NextRead(i, i, 0)
			j.Run()
			var err error
			if got, err = l.FinishRead(j); err != nil {
				return err
			}
		} else {
			got = got[i-state.Commit-1:]
		}
		if got[0].Instance != i || got[0].Ballot != best[i].Ballot || string(got[0].Value) != string(best[i].Value) {
			return fmt.Errorf("after %d appends: instance %d is %.40v, want %.40v", n, i, got[0], best[i])
		}
	}
	return nil
}

// boundaries returns how many mutating operations f makes on a disk like d.
func boundaries(d *simdisk.Mem, f func(*simdisk.Mem) error) (int, error) {
	c := d.Clone()
	before := c.Counters().Mutations
	err := f(c)
	return c.Counters().Mutations - before, err
}

// TestPowerLossAtEveryOperation cuts the power at every operation of the fixedRun. For a sample of
// the resulting disks, it does so again at every operation of the recovery. It enumerates all disk
// images if few operations are pending.
func TestPowerLossAtEveryOperation(t *testing.T) {
	t.Run("plain", func(t *testing.T) { losePowerAtEveryOperation(t, fixedRun{}, 1) })
	t.Run("margin", func(t *testing.T) { losePowerAtEveryOperation(t, fixedRun{ahead: pageBytes}, 10) })
}

// losePowerAtEveryOperation also interrupts the recovery after one in stride of the operations.
// The short form interrupts every third operation.
func losePowerAtEveryOperation(t *testing.T, start fixedRun, stride int) {
	maxEnumerated, every := 8, 1
	if testing.Short() {
		maxEnumerated, every = 3, 3
		stride *= 7
	}
	whole := start
	total, err := boundaries(simdisk.NewMem(0), whole.run)
	require.NoError(t, err)
	images, again := 0, 0
	for n := 0; n < total; n += every {
		d := simdisk.NewMem(0)
		d.FailAfter(n)
		h := start
		require.ErrorIs(t, h.run(d), disk.ErrCrashed)
		here := 0
		for label, image := range d.Images(maxEnumerated, true) {
			if here%300 == 0 && n%stride == 0 {
				again += h.checkRecovery(t, image, fmt.Sprintf("operation %d, image %s", n, label))
			}
			here++
			require.NoError(t, h.check(image), "operation %d, image %s", n, label)
		}
		images += here
		d.Crash()
		if renamePending(d) {
			// Data that the next Open finds may still be lost if that Open is interrupted.
			again += h.checkRecovery(t, d, fmt.Sprintf("operation %d, process crash", n))
		}
		require.NoError(t, h.check(d), "operation %d, process crash", n)
	}
	t.Logf("boundaries=%d images=%d images_in_recovery=%d lost=0", total, images, again)
}

func renamePending(d *simdisk.Mem) bool {
	return slices.ContainsFunc(d.Pending(), func(op simdisk.Op) bool { return op.Kind == simdisk.OpRename })
}

// checkRecovery cuts the power, and kills the process, at every operation of one
// recovery.
func (h *fixedRun) checkRecovery(t *testing.T, d *simdisk.Mem, where string) int {
	t.Helper()
	total, err := boundaries(d, h.check)
	require.NoError(t, err, where)
	images := 0
	for n := range total {
		c := d.Clone()
		c.FailAfter(n)
		require.ErrorIs(t, h.check(c), disk.ErrCrashed, where)
		for label, image := range c.Images(3, false) {
			images++
			require.NoError(t, h.check(image), "%s, operation %d of the recovery, image %s", where, n, label)
		}
		c.Crash()
		require.NoError(t, h.check(c), "%s, operation %d of the recovery, process crash", where, n)
	}
	return images
}

// TestPowerLossTearsAnything draws a random outcome for every pending operation. Sectors are torn
// at either end or garbled, including the bytes around a write. The test runs with and without
// preallocated zeros, and with a margin.
func TestPowerLossTearsAnything(t *testing.T) {
	seeds := uint64(6)
	if testing.Short() {
		seeds = 1
	}
	for _, start := range []fixedRun{{}, {ahead: 2 * pageBytes}} {
		whole := start
		total, err := boundaries(simdisk.NewMem(0), whole.run)
		require.NoError(t, err)
		for n := range total {
			d := simdisk.NewMem(0)
			d.FailAfter(n)
			h := start
			require.ErrorIs(t, h.run(d), disk.ErrCrashed)
			for seed := range seeds {
				rng := rand.New(rand.NewPCG(seed, uint64(n)))
				image := d.Clone()
				image.PowerLoss(func(simdisk.Op) simdisk.Fate {
					kind := simdisk.FateKind(rng.IntN(int(simdisk.GarbledSector) + 1))
					return simdisk.Fate{Kind: kind, Cut: rng.IntN(disk.SectorSize), Seed: rng.Uint64()}
				})
				require.NoError(t, h.check(image), "%d bytes ahead, operation %d, seed %d", h.ahead, n, seed)
			}
		}
	}
}
