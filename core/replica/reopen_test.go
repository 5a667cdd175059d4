package replica

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

func setAsideRequest() Reopen {
	return Reopen{Reason: "test", SetAside: true, Label: "old"}
}

func (b *bench) awaitReopens(count int) {
	b.until("the reopen", func() bool { return len(b.reopens) == count })
}

// contents describes the files of the journal and the log directory that match, by path.
func contents(t *testing.T, d *simdisk.Mem, matches func(name string) bool) map[string]string {
	all := map[string]string{}
	for dir, prefix := range map[string]string{".": "", "tlog": "tlog/"} {
		names, err := d.List(dir)
		require.NoError(t, err)
		for _, name := range names {
			if !matches(name) {
				continue
			}
			f, err := d.Open(prefix + name)
			require.NoError(t, err)
			size, err := f.Size()
			require.NoError(t, err)
			content := make([]byte, size)
			_, err = f.ReadAt(content, 0)
			require.NoError(t, err)
			require.NoError(t, f.Close())
			all[prefix+name] = fmt.Sprintf("%d bytes, CRC %x", size, crc32.ChecksumIEEE(content))
		}
	}
	return all
}

func isLive(name string) bool {
	return tlog.HoldsState(name) || name == slotName(0) || name == slotName(1)
}

func isAside(name string) bool { return strings.Contains(name, ".aside-") }

// benchWithData returns a cluster with checkpoints and several log segments, and one follower.
func benchWithData(t *testing.T) (b *bench, follower int) {
	b = newBench(t, 3, func(b *bench) {
		b.freeze = 4
		b.configure = func(_ int, c *Config) {
			c.TLogMaxEntries = 5
			c.Reserve = 64 << 10
			c.Retention.Entries = 100
		}
	})
	m := b.elect()
	b.write(m, 0, 12)
	b.pass(100 * time.Millisecond)
	follower = (m + 1) % 3
	// The log does not sync a manifest that records nothing yet.
	manifest, err := b.disks[follower].Open("tlog/BASE")
	require.NoError(t, err)
	require.NoError(t, errors.Join(manifest.Sync(), manifest.Close()))
	return b, follower
}

func TestReopen_AMasterHandsOverAndFailsItsRequests(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.pass(time.Second)
	r := b.nodes[m]
	before := b.status(m).Incarnation
	b.hold[m] = true
	r.Submit(Request{Update: []byte("proposed"), Tag: "proposed"})
	b.until("the update is being applied", func() bool {
		b.runHeld(m, JobSync)
		return b.holds(JobApply, m)
	})
	r.Submit(Request{Update: []byte("queued"), Tag: "queued"})
	r.Forward(Request{Update: []byte("waiting"), Tag: "waiting"})
	r.ReadLocal("local")
	r.Checkpoint("checkpoint")

	r.reopen(b.now, Reopen{Reason: "test"})
	_, _, served := r.Reads().Local()
	require.False(t, served)
	b.runHeld(m, JobApply)
	r.Read("read")
	b.flush(m)
	for tag, err := range map[string]error{"proposed": ErrOutcomeUnknown, "queued": ErrNotMaster, "waiting": ErrNoView,
		"local": ErrNoView, "read": ErrNotMaster, "checkpoint": ErrReopening} {
		require.ErrorIs(t, b.responses[tag].Err, err, tag)
	}

	began := b.now
	b.hold[m] = false
	b.awaitReopens(1)
	require.NotEqual(t, m, b.elect())
	require.Less(t, b.now.Sub(began), r.cfg.Core.LeasePeriod/4, "the successor must not wait for the lease to expire")
	require.Equal(t, before, b.status(m).Incarnation)
	require.Empty(t, contents(t, b.disks[m], isAside))
}

func TestReopen_AFollowerStopsVotingAtOnceAndWaitsForItsJobs(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	b.kill((m + 2) % 3)
	b.hold[f] = true
	b.nodes[m].Submit(Request{Update: []byte("u"), Tag: "u"})
	b.until("the follower syncs", func() bool { return b.holds(JobSync, f) })
	b.nodes[f].reopen(b.now, Reopen{Reason: "test"})
	b.nodes[f].reopening.notBefore = b.now.Add(time.Second)
	b.drops = func(env core.Envelope) bool {
		require.NotEqual(t, core.Seat(f), env.From, "sent %T", env.Msg)
		return false
	}
	b.mail = nil
	b.runHeld(f, JobSync)
	b.pass(500 * time.Millisecond)
	require.False(t, b.responded("u"))

	b.drops = nil
	b.nodes[f].feeder.startSideJob(sideWork, JobRead, func() {}, func(core.Time) {})
	b.pass(time.Second)
	require.Empty(t, b.reopens)
	b.hold[f] = false
	b.awaitReopens(1)
}

func TestReopen_ASingleNodeAcknowledgesNothingMoreAndServesAgain(t *testing.T) {
	b := newBench(t, 1)
	b.elect()
	b.hold[0] = true
	r := b.nodes[0]
	commit := b.status(0).Commit
	r.Submit(Request{Update: []byte("u"), Tag: "u"})
	b.flush(0)
	r.reopen(b.now, Reopen{Reason: "test"})
	b.runHeld(0, JobSync)
	require.Equal(t, commit, b.status(0).Commit)
	b.hold[0] = false
	b.awaitReopens(1)
	require.NoError(t, b.submit(b.elect(), "after").Err)
}

func TestReopen_RepeatedReopensBackOff(t *testing.T) {
	b := newBench(t, 1)
	var gaps []time.Duration
	for k := range 4 {
		began := b.now
		b.nodes[0].reopen(b.now, Reopen{Reason: "test"})
		b.awaitReopens(k + 1)
		gaps = append(gaps, b.now.Sub(began).Round(100*time.Millisecond))
	}
	require.Equal(t, []time.Duration{0, 500 * time.Millisecond, time.Second, 2 * time.Second}, gaps)
	require.Equal(t, MaxReopenDelay, b.nodes[0].reopenDelay(1000))

	b.now = b.now.Add(2 * MaxReopenDelay)
	b.nodes[0].reopen(b.now, Reopen{Reason: "test"})
	b.awaitReopens(5)
	require.Equal(t, 1, b.reopens[4].Recent)
}

func TestReopen_AnswersAStopRequest(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.nodes[m].Stop(b.now, "stop")
	b.nodes[m].reopen(b.now, Reopen{Reason: "test"})
	b.awaitReopens(1)
	require.True(t, b.responded("stop"))
}

func TestSetAside_KeepsEveryGenerationOfFilesAndRejoins(t *testing.T) {
	b, f := benchWithData(t)
	kept := map[string]string{}
	for round := range 2 {
		old := b.status(f).Incarnation
		b.nodes[f].reopen(b.now, setAsideRequest())
		for name, content := range contents(t, b.disks[f], isLive) {
			kept[name+AsideSuffix("old", old)] = content
		}
		b.awaitReopens(round + 1)
		require.NotEqual(t, old, b.status(f).Incarnation)
		b.until("the node has caught up", func() bool { return b.status(f).Applied >= b.status(b.master()).Commit })
		b.write(b.elect(), 100*(round+1), 12)
		b.pass(100 * time.Millisecond)

		require.Equal(t, kept, contents(t, b.disks[f], isAside))
	}
	record, err := readIncidentFile(b.disks[f], "tlog/"+incidentName)
	require.NoError(t, err)
	require.False(t, record.joins)
}

func TestSetAside_EmptiedNodesNeverBootstrapACluster(t *testing.T) {
	b := newBench(t, 3)
	b.elect()
	for _, r := range b.nodes {
		r.reopen(b.now, setAsideRequest())
	}
	b.awaitReopens(3)
	for range 2 {
		b.pass(3 * time.Second)
		for k := range b.nodes {
			require.True(t, b.status(k).Cluster.IsZero())
			require.Equal(t, WaitSetAside, b.status(k).Wait.Reason)
			b.kill(k)
			b.open(k)
		}
	}
}

func TestSetAside_ACrashAtAnyOperationMovesAllFilesOrNone(t *testing.T) {
	moved, stayed := 0, 0
	for ops, crashed := 0, true; crashed; ops++ {
		b, f := benchWithData(t)
		old := b.status(f).Incarnation
		d := b.disks[f]
		b.kill(f)
		live := contents(t, d, isLive)
		d.FailAfter(ops)
		if RequestSetAside(journalFiles(d), AsideSuffix("old", old), Incident{Kind: IncidentFilesSetAside}) == nil {
			_, _ = CompleteSetAside(journalFiles(d))
		}
		crashed = d.Crashed()
		killed := d.Clone()
		killed.Crash()
		check := func(image *simdisk.Mem) {
			b.disks[f] = image
			suffix, err := CompleteSetAside(journalFiles(image))
			require.NoError(t, err)
			inPlace := contents(t, image, isLive)
			aside := contents(t, image, isAside)
			b.open(f)
			if len(aside) == 0 {
				stayed++
				require.Empty(t, suffix)
				require.Equal(t, live, inPlace)
				require.Empty(t, b.status(f).Incidents)
				return
			}
			moved++
			require.Empty(t, inPlace)
			require.Len(t, aside, len(live))
			for name, content := range live {
				require.Equal(t, content, aside[name+AsideSuffix("old", old)], name)
			}
			require.Len(t, b.status(f).Incidents, 1)
			require.True(t, b.nodes[f].node.LacksLog())
		}
		for _, image := range d.Images(64, true) {
			check(image)
		}
		check(killed)
	}
	require.Positive(t, moved)
	require.Positive(t, stayed)
}

func TestSetAside_OpenRefusesAnUnfinishedMove(t *testing.T) {
	b, f := benchWithData(t)
	cfg := b.nodes[f].cfg
	b.nodes[f].reopen(b.now, setAsideRequest())
	require.NoError(t, b.nodes[f].Close())
	_, err := Open(cfg, b.disks[f], openJournal(b.disks[f], 0), b.now)
	require.ErrorContains(t, err, "being set aside")
}

func TestSetAside_OnAFullDisk(t *testing.T) {
	for _, hasReserve := range []bool{true, false} {
		b, f := benchWithData(t)
		d := b.disks[f]
		if !hasReserve {
			require.NoError(t, tlog.RemoveReserve(d, "tlog"))
		}
		live := contents(t, d, isLive)
		d.SetCapacity(d.Used())
		b.nodes[f].reopen(b.now, setAsideRequest())
		closeErr := b.nodes[f].Close()
		_, err := CompleteSetAside(journalFiles(d))
		require.NoError(t, err)
		if hasReserve {
			require.NoError(t, closeErr)
			require.Len(t, contents(t, d, isAside), len(live))
		} else {
			require.ErrorIs(t, closeErr, disk.ErrFull)
			require.Equal(t, live, contents(t, d, isLive))
		}
	}
}

// Open either succeeds or reports the full disk. In both cases the node keeps the old files, and
// catches up once there is space.
func TestSetAside_TheOldFilesLeaveNoSpaceForNewOnes(t *testing.T) {
	outcomes := map[bool]int{}
	for free := int64(0); free <= 32<<10; free += 4 << 10 {
		b, f := benchWithData(t)
		d := b.disks[f]
		cfg := b.nodes[f].cfg
		b.nodes[f].reopen(b.now, setAsideRequest())
		require.NoError(t, b.nodes[f].Close())
		require.NoError(t, tlog.RemoveReserve(d, "tlog"))
		_, err := CompleteSetAside(journalFiles(d))
		require.NoError(t, err)
		d.SetCapacity(d.Used() + free)
		aside := contents(t, d, isAside)

		b.nodes[f], err = Open(cfg, d, openJournal(d, b.freeze), b.now)
		outcomes[err == nil]++
		b.pass(2 * time.Second)
		d.SetCapacity(0)
		if err != nil {
			require.ErrorIs(t, err, disk.ErrFull)
			b.open(f)
		}
		b.until("the node has caught up", func() bool { return b.status(f).Applied >= 12 })
		require.Equal(t, aside, contents(t, d, isAside))
	}
	require.Len(t, outcomes, 2)
}

func TestRenameAside_NeverReplacesAFile(t *testing.T) {
	d := simdisk.NewMem(0)
	require.NoError(t, d.MkdirAll("tlog"))
	for _, content := range []string{"first", "second"} {
		f, err := d.Create("tlog/001.tlog")
		require.NoError(t, err)
		_, err = f.WriteAt([]byte(content), 0)
		require.NoError(t, errors.Join(err, f.Close()))
		require.NoError(t, RenameAside(journalFiles(d), ".aside-x"))
	}
	aside := contents(t, d, isAside)
	require.Contains(t, aside["tlog/001.tlog.aside-x"], "5 bytes")
	require.Contains(t, aside["tlog/001.tlog.aside-x-2"], "6 bytes")
}

func TestIncident_IsReportedOnceUntilAcknowledged(t *testing.T) {
	b := newBench(t, 1)
	incident := Incident{Kind: IncidentWritesLost, Text: "lost"}
	recordAndRestart := func() {
		b.nodes[0].incidents.record(b.now, incident)
		b.iterate()
		b.kill(0)
		b.disks[0].PowerLoss(simdisk.LoseAll)
		b.open(0)
	}
	recordAndRestart()
	require.Len(t, b.status(0).Incidents, 1)
	recordAndRestart()
	require.Len(t, b.status(0).Incidents, 1)

	b.disks[0].SetCapacity(b.disks[0].Used())
	b.nodes[0].Acknowledge(b.now, "full")
	require.ErrorIs(t, b.await("full").Err, disk.ErrFull)
	require.Len(t, b.status(0).Incidents, 1)
	b.disks[0].SetCapacity(0)

	b.nodes[0].Acknowledge(b.now, "acknowledge")
	require.Len(t, b.await("acknowledge").Result, 1)
	for range 2 {
		recordAndRestart()
		require.Empty(t, b.status(0).Incidents)
	}
	incident.Text = "lost again"
	b.nodes[0].incidents.record(b.now, incident)
	require.NoError(t, b.nodes[0].Close())
	b.open(0)
	require.Len(t, b.status(0).Incidents, 1)
}

func TestIncident_AFileThatCannotBeWrittenIsReported(t *testing.T) {
	b := newBench(t, 1)
	b.nodes[0].disk = frozenNames{b.disks[0]}
	b.nodes[0].incidents.record(b.now, Incident{Kind: IncidentWritesLost, Text: "lost"})
	b.pass(3 * time.Second)
	require.Contains(t, b.status(0).MaintenanceError, incidentName)

	b.nodes[0].disk = b.disks[0]
	b.pass(3 * time.Second)
	require.Empty(t, b.status(0).MaintenanceError)
}

func TestIncident_DamageToTheFileIsSurvivedOrReported(t *testing.T) {
	b := newBench(t, 1)
	b.elect()
	b.nodes[0].incidents.record(b.now, Incident{Kind: IncidentWritesLost, Text: "lost"})
	b.iterate()
	for half, kind := range []IncidentKind{IncidentWritesLost, IncidentRecordLost} {
		b.kill(0)
		require.NoError(t, b.disks[0].Flip("tlog/"+incidentName, int64(half*disk.SectorSize+20), 1))
		b.open(0)
		require.Equal(t, kind, b.status(0).Incidents[0].Kind)
	}
	b.elect()
}

// Limit: Incidents that a node remembers
func TestIncident_ARecurringKindDoesNotHideAnother(t *testing.T) {
	var f incidentFile
	f.add(Incident{Kind: IncidentWritesLost, Text: "lost"})
	for k := range 2 * MaxIncidents {
		f.add(Incident{Kind: IncidentFilesSetAside, Text: fmt.Sprint(k, strings.Repeat("x", 1<<16))})
	}
	encoded := f.encode()
	require.Less(t, len(encoded), maxIncidentFile)
	open := decodeIncidentFile(encoded[:len(encoded)/2]).open()
	require.Len(t, open, 32)
	require.True(t, slices.ContainsFunc(open, func(i Incident) bool { return i.Kind == IncidentWritesLost }))
}
