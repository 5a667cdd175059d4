package recovery

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// This file simulates conversions from a seed. The production code runs on simulated disks, beside a model of etcd
// in which every index is one update. Processes die at any disk operation, machines lose power, responses are
// outdated or lost, and the operator starts etcd again wherever it can still start.

// etcdFiles is the content of the file that stands for etcd's directory, because simdisk renames only files.
const etcdFiles = "etcd"

// machine is one member. Its log and its store are on separate disks, as with --wal-dir.
type machine struct {
	name      string
	home, log *simdisk.Mem
	layout    Layout
	etcd      Offer // what the model of etcd has written

	earlier bool // an earlier conversion has left its directory

	process    processKind
	conversion *Conversion
	responses  map[string]Peer // the latest response of each peer to the current process
}

type processKind uint8

const (
	stopped processKind = iota
	runsEtcd
	converts
	serves
)

func (m *machine) files() replica.Files {
	return replica.Files{Log: m.log, LogDir: ".", Stores: []replica.File{{Disk: m.home, Path: storePath}}}
}

// optionsFor returns the options for a conversion of data that needs the given space.
func (m *machine) optionsFor(bytes int64) RestoreOptions {
	return RestoreOptions{Files: m.files(), Backup: FromKeySpace(listedKeys{bytes: bytes})}
}

// holdsEtcd reports whether etcd's directory has the given name on d.
func holdsEtcd(d disk.Disk, name string) bool {
	f, err := d.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	text := make([]byte, len(etcdFiles)+1)
	n, _ := f.ReadAt(text, 0)
	return string(text[:n]) == etcdFiles
}

// refusesEtcd reports whether etcd finds the guard or a complete placeholder on d.
func refusesEtcd(d disk.Disk) bool {
	guarded, _ := disk.Exists(d, guardFile)
	return guarded || hasPlaceholder(d)
}

func hasPlaceholder(d disk.Disk) bool {
	flat, _ := disk.Exists(d, EtcdDir)
	nested, _ := disk.Exists(d, EtcdDatabase)
	return flat && !holdsEtcd(d, EtcdDir) || nested
}

func afterPowerLoss(d *simdisk.Mem) *simdisk.Mem {
	d = d.Clone()
	d.PowerLoss(simdisk.LoseAll)
	return d
}

type conversionSim struct {
	t        *testing.T
	rng      *rand.Rand
	machines []*machine
	// acknowledged is the highest index that etcd has committed.
	acknowledged uint64
	cluster      core.Incarnation // of the first node that has served
	version      byte             // protocol version that the cluster must get
	refusals     int
}

func newConversionSim(t *testing.T, seed uint64) *conversionSim {
	s := &conversionSim{t: t, rng: rand.New(rand.NewPCG(seed, 0)), acknowledged: 1}
	voters := []int{1, 2, 3, 3, 3, 5}[s.rng.IntN(6)]
	for i := range voters + s.rng.IntN(4)/3 {
		m := &machine{name: fmt.Sprint("m", i), home: simdisk.NewMem(0), log: simdisk.NewMem(0), process: runsEtcd}
		m.etcd = Offer{Name: m.name, Learner: i >= voters, Cluster: "c", Applied: 1, Commit: 1, Last: 1, LastUpdate: 1}
		require.NoError(t, writeDurably(m.home, EtcdDir, etcdFiles))
		m.layout = []Layout{Nested, Flat}[s.rng.IntN(2)]
		if s.rng.IntN(3) == 0 { // the operator has replaced the directory of an earlier conversion
			require.NoError(t, writeDurably(m.home, DisabledEtcdDir, "earlier"))
			m.earlier = true
		}
		s.machines = append(s.machines, m)
	}
	s.version = core.Version
	if seed%2 == 1 { // one member holds the version, whichever becomes the founder
		s.version--
		s.machines[0].etcd.HeldVersion = s.version
	}
	return s
}

func (s *conversionSim) random(b []byte) {
	for i := range b {
		b[i] = byte(s.rng.Uint32())
	}
}

// writeToEtcd appends an update to the logs of some running members. If they are a majority, it is acknowledged,
// although no database or commit index may reach the disk.
func (s *conversionSim) writeToEtcd(lossy bool) {
	index := s.acknowledged + 1
	var holders []*machine
	var margin int // voters that hold the update, minus the other voters
	for _, m := range s.machines {
		holds := m.process == runsEtcd && (!lossy || s.rng.IntN(5) > 0)
		if holds {
			m.etcd.Last = index
			m.etcd.LastUpdate = index
			holders = append(holders, m)
		}
		if !m.etcd.Learner {
			margin += map[bool]int{true: 1, false: -1}[holds]
		}
	}
	if margin <= 0 {
		return
	}
	s.acknowledged = index
	for _, m := range holders {
		if !lossy || s.rng.IntN(2) == 0 {
			m.etcd.Applied = index
			m.etcd.Commit = index
		}
	}
}

func (s *conversionSim) kill(m *machine, powerLoss bool) {
	m.process = stopped
	for _, d := range []*simdisk.Mem{m.home, m.log} {
		if powerLoss {
			d.PowerLoss(func(simdisk.Op) simdisk.Fate {
				return simdisk.Fate{Kind: []simdisk.FateKind{simdisk.Lost, simdisk.Kept}[s.rng.IntN(2)]}
			})
		}
		d.Crash()
	}
	require.True(s.t, holdsEtcd(m.home, EtcdDir) || refusesEtcd(m.home), "etcd would start empty on %s", m.name)
}

// startEtcd starts etcd unless it refuses the directory.
func (s *conversionSim) startEtcd(m *machine) {
	s.kill(m, false)
	if !refusesEtcd(m.home) {
		m.process = runsEtcd
	}
}

// startArakoon takes the same decisions as package etcdflags.
func (s *conversionSim) startArakoon(m *machine) (err error) {
	offer := m.etcd
	offer.Disabled = !holdsEtcd(m.home, EtcdDir)
	converting, err := Converting(m.home)
	if err != nil {
		return err
	}
	if offer.Disabled && !ClusterOf(m.files()).IsZero() {
		return s.serve(m)
	}
	require.True(s.t, !offer.Disabled || converting, "%s would start as an empty node", m.name)
	keys := listedKeys{revision: int64(offer.Applied) + 1}
	for i := range int64(offer.Applied) {
		keys.entries = append(keys.entries,
			mvcc.Entry{Key: fmt.Sprintf("%04d", i), CreateRevision: i + 2, ModRevision: i + 2, Version: 1})
	}
	options := RestoreOptions{Backup: FromKeySpace(keys), Files: m.files(), ClusterID: clusterID,
		Store: kvstore.Options{Cache: smallCache()}}
	m.conversion, err = BeginConversion(m.home, m.layout, offer, options)
	m.process = converts
	m.responses = map[string]Peer{}
	return err
}

// probe records the response of another member, which the next step may use much later.
func (s *conversionSim) probe(m, other *machine) {
	var p Peer
	switch other.process {
	case stopped:
	case runsEtcd:
		p.EtcdServer = "3.7.0"
	case converts:
		p.Offer = new(other.conversion.Offer)
	case serves:
		if !ClusterOf(other.files()).IsZero() { // the simulation ends before a joining node has files
			p.ClusterID = clusterID
		}
	}
	m.responses[other.name] = p
}

func (s *conversionSim) step(m *machine) error {
	var peers []Peer
	for _, other := range s.machines {
		if p := m.responses[other.name]; other != m {
			p.Name = other.name
			p.IsMember = true
			peers = append(peers, p)
		}
	}
	mutations := m.home.Counters().Mutations + m.log.Counters().Mutations
	v, err := m.conversion.Step(peers, testTime, s.random)
	if err != nil && !errors.Is(err, disk.ErrCrashed) {
		require.Equal(s.t, mutations, m.home.Counters().Mutations+m.log.Counters().Mutations, "a refusal changes nothing")
		s.refusals++
		s.kill(m, false)
		return nil
	}
	if err != nil || v.ClusterID == "" {
		return err
	}
	return s.serve(m)
}

// serve starts the node, and checks the properties of a conversion.
func (s *conversionSim) serve(m *machine) error {
	if _, err := Resume(m.files(), s.random); err != nil {
		return err
	}
	for _, other := range s.machines {
		durable := afterPowerLoss(other.home)
		locked := hasPlaceholder(durable) && holdsEtcd(durable, DisabledEtcdDir)
		require.True(s.t, locked, "%s serves, but etcd can start on %s", m.name, other.name)
		names, _ := durable.List(".")
		keepsEarlier := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, DisabledEtcdDir+".") })
		require.Equal(s.t, other.earlier, keepsEarlier, "the directory of an earlier conversion on %s", other.name)
	}
	m.process = serves
	cluster := ClusterOf(m.files())
	if cluster.IsZero() {
		require.False(s.t, s.cluster.IsZero(), "%s joins a cluster that does not exist", m.name)
		return nil
	}
	require.True(s.t, s.cluster.IsZero() || s.cluster == cluster, "there are two clusters")
	s.cluster = cluster
	options := kvstore.Options{Disk: afterPowerLoss(m.home), Path: storePath, Cache: smallCache()}
	store, err := kvstore.OpenReadOnly(options, false)
	require.NoError(s.t, err)
	defer store.Close()
	contents, err := ContentsOf(store, testTime)
	require.NoError(s.t, err)
	require.EqualValues(s.t, s.acknowledged, contents.MVCC.Keys, "an acknowledged update is lost")
	require.Len(s.t, decoded(store.LogState().Setting).Members.Learners, len(s.machines)-1)
	require.Equal(s.t, s.version, contents.Version)
	return FinishConversion(m.home)
}

// advance lets the Arakoon process of m take its next step, or starts that process.
func (s *conversionSim) advance(m *machine) {
	var err error
	switch m.process {
	case stopped:
		err = s.startArakoon(m)
	case converts:
		err = s.step(m)
	case runsEtcd, serves:
	}
	if err != nil {
		require.ErrorIs(s.t, err, disk.ErrCrashed)
	}
	if m.home.Crashed() || m.log.Crashed() {
		s.kill(m, s.rng.IntN(2) == 0)
	}
}

func (s *conversionSim) pick() *machine { return s.machines[s.rng.IntN(len(s.machines))] }

// returnToEtcd lets the operator run etcd for a while on most of the machines on which it can start.
func (s *conversionSim) returnToEtcd() {
	for _, m := range s.machines {
		if m.process != serves && s.rng.IntN(5) > 0 {
			s.startEtcd(m)
		}
	}
	lossy := s.rng.IntN(3) > 0
	for range s.rng.IntN(3) {
		s.writeToEtcd(lossy)
	}
	for _, m := range s.machines {
		if m.process == runsEtcd && s.rng.IntN(10) > 0 {
			m.process = stopped
		}
	}
}

func (s *conversionSim) run() {
	s.returnToEtcd()
	for range 25 * len(s.machines) {
		switch m, n := s.pick(), s.rng.IntN(100); {
		case n < 35:
			s.advance(m)
		case n < 50:
			// A restore has about 40 disk operations, and disabling a directory has up to 21.
			[]*simdisk.Mem{m.home, m.log}[s.rng.IntN(2)].FailAfter(s.rng.IntN(1 + s.rng.IntN(30)))
			s.advance(m)
			m.home.FailAfter(-1)
			m.log.FailAfter(-1)
		case n < 93:
			for _, other := range s.machines {
				if m.process == converts && s.rng.IntN(4) > 0 {
					s.probe(m, other)
				}
			}
		case n < 97:
			s.kill(m, s.rng.IntN(2) == 0)
		default:
			s.returnToEtcd()
		}
	}
}

// settle runs Arakoon on all machines without faults, and reports whether all of them serve.
func (s *conversionSim) settle() bool {
	for _, m := range s.machines {
		s.kill(m, false)
	}
	for range 5 {
		for _, m := range s.machines {
			for _, other := range s.machines {
				if m.process == converts {
					s.probe(m, other)
				}
			}
			s.advance(m)
		}
	}
	return !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.process != serves })
}

// followAdvice undoes the renames, runs etcd until all members are equal, and stops it cleanly.
func (s *conversionSim) followAdvice() {
	require.True(s.t, s.cluster.IsZero(), "a member has refused although the cluster was founded")
	for _, m := range s.machines {
		if holdsEtcd(m.home, DisabledEtcdDir) {
			require.NoError(s.t, m.home.Rename(DisabledEtcdDir, EtcdDir))
		}
		require.NoError(s.t, removeGuard(m.home))
		if nested, _ := disk.Exists(m.home, EtcdDatabase); nested {
			require.NoError(s.t, removeDurably(replica.File{Disk: m.home, Path: EtcdDatabase}))
		}
		s.startEtcd(m)
	}
	s.writeToEtcd(false)
}

func TestConversion_LosesNoUpdateAndFoundsOneClusterUnderFaults(t *testing.T) {
	seeds := uint64(1000)
	if testing.Short() {
		seeds = 100
	}
	var refused, foundedUnderFaults int
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newConversionSim(t, seed)
			s.run()
			if !s.cluster.IsZero() {
				foundedUnderFaults++
			}
			if !s.settle() {
				require.Positive(t, s.refusals, "the members wait for ever")
				refused++
				s.followAdvice()
				require.True(t, s.settle(), "the advice does not help")
			}
		})
	}
	t.Logf("%d of %d runs founded a cluster under faults, and %d ended in a refusal", foundedUnderFaults, seeds, refused)
}

func TestConversion_RefusesWithoutAChange(t *testing.T) {
	level := Offer{Cluster: "c", Applied: 9, Commit: 9, Last: 9, LastUpdate: 9}
	restored := func(neverLed bool) func(*Peer) {
		return func(p *Peer) {
			*p.Offer = Offer{Name: p.Name, Cluster: "c", Restored: neverLed, Applied: 3, Commit: 3, Last: 3, LastUpdate: 3}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*Peer)
		both   bool // the change applies to both peers
		reason string
	}{
		{"etcd runs", func(p *Peer) { *p = Peer{Name: p.Name, EtcdServer: "3.5.0"} }, false, "b runs etcd"},
		{"a cluster runs", func(p *Peer) { p.ClusterID = "x" }, false, "b already runs"},
		{"a cluster runs at a URL in the flags", func(p *Peer) { *p = Peer{Name: "z", ClusterID: "x"} }, false, "remove it from"},
		{"accepted: a removed member in the flags converts too", func(p *Peer) { p.IsMember = false }, false, ""},
		{"other members", func(p *Peer) { p.Offer.Cluster = "d" }, false, "lists other members"},
		{"another member at the URL", func(p *Peer) { p.Offer.Name = "c" }, false, "lists other members"},
		{"one member is restored", restored(true), false, "same snapshot"},
		{"the others are restored and have run", restored(false), true, "do not reach"},
		{"other data at the same index", func(p *Peer) { p.Offer.Checksum++ }, false, "differ although"},
		{"a majority has logged more", func(p *Peer) { p.Offer.LastUpdate = 10 }, true, "may have been acknowledged"},
		{"one knows of a later commit", func(p *Peer) { p.Offer.LastUpdate, p.Offer.Commit = 10, 10 }, false, "may have been"},
		{"accepted: a minority has logged more", func(p *Peer) { p.Offer.LastUpdate = 10 }, false, ""},
		{"accepted: a new leader's empty entry", func(p *Peer) { p.Offer.Last, p.Offer.Commit = 10, 10 }, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var peers []Peer
			for i, name := range []string{"b", "c"} {
				p := Peer{Name: name, IsMember: true, Offer: new(level)}
				p.Offer.Name = name
				if i == 0 || c.both {
					c.change(&p)
				}
				peers = append(peers, p)
			}
			m := &machine{home: simdisk.NewMem(0), log: simdisk.NewMem(0), etcd: level}
			m.etcd.Name = "a"
			require.NoError(t, writeDurably(m.home, EtcdDir, etcdFiles))
			before := m.home.Digest()
			conversion, err := BeginConversion(m.home, Nested, m.etcd, m.optionsFor(0))
			require.NoError(t, err)
			_, err = conversion.Step(peers, testTime, seeded(1))
			if c.reason == "" {
				require.NoError(t, err)
				require.True(t, conversion.Offer.Disabled)
				return
			}
			require.ErrorContains(t, err, c.reason)
			require.Equal(t, before, m.home.Digest())
		})
	}
}

// "etcdutl snapshot restore" creates a cluster of one member, unless it is given the others.
func TestConversion_MembersThatWereRestoredAsSeparateClustersFindEachOther(t *testing.T) {
	offer := Offer{Name: "a", Restored: true, Applied: 1, Last: 1}
	begin := func() *Conversion {
		m := &machine{home: simdisk.NewMem(0), log: simdisk.NewMem(0)}
		require.NoError(t, writeDurably(m.home, EtcdDir, etcdFiles))
		options := RestoreOptions{Backup: FromKeySpace(listedKeys{revision: 1}), Files: m.files(), ClusterID: clusterID,
			Store: kvstore.Options{Cache: smallCache()}}
		c, err := BeginConversion(m.home, Nested, offer, options)
		require.NoError(t, err)
		v, err := c.Step([]Peer{{Name: "b"}}, testTime, seeded(1))
		require.NoError(t, err)
		require.Equal(t, Verdict{Missing: []Peer{{Name: "b"}}}, v)
		return c
	}
	for _, response := range []Peer{{Name: "b", Offer: &offer}, {Name: "b", ClusterID: clusterID}} {
		c := begin()
		_, err := c.Step([]Peer{response}, testTime.Add(outsiderGracePeriod/2), seeded(1))
		require.ErrorContains(t, err, "restored as a cluster without b")
		require.False(t, c.Offer.Disabled)
	}

	// An operator may restore one member and add the others later, without changing its flags.
	v, err := begin().Step([]Peer{{Name: "b"}}, testTime.Add(outsiderGracePeriod), seeded(1))
	require.NoError(t, err)
	require.Equal(t, clusterID, v.ClusterID)
}

func TestConversion_MakesNoOfferWithoutSpaceForTheCopy(t *testing.T) {
	const free = 1 << 20
	m := &machine{home: simdisk.NewMem(0), log: simdisk.NewMem(0)}
	require.NoError(t, writeDurably(m.home, EtcdDir, etcdFiles))
	m.home.SetCapacity(m.home.Used() + free)
	_, err := BeginConversion(m.home, Nested, Offer{Name: "a"}, m.optionsFor(2*free))
	require.ErrorIs(t, err, disk.ErrFull)
	_, err = BeginConversion(m.home, Nested, Offer{Name: "a"}, m.optionsFor(free/2))
	require.NoError(t, err)
}

func TestConversion_RefusesEtcdDirectoryBesideTheFilesOfANode(t *testing.T) {
	n := newCluster(t, "a")[0]
	_, err := BeginConversion(n.store, Nested, Offer{Name: "a"}, RestoreOptions{Files: n.files()})
	require.ErrorContains(t, err, "also node.db from Arakoon")
}

func TestRefuseBesideEtcd_KeepsAnEmptyNodeAwayFromEtcdsData(t *testing.T) {
	converting := Peer{Name: "b", Offer: &Offer{}}
	require.ErrorContains(t, RefuseBesideEtcd([]Peer{converting, {Name: "c"}}, true), "member b is converting")
	require.ErrorContains(t, RefuseBesideEtcd([]Peer{{Name: "b", EtcdServer: "3.5.0"}}, true), "member b runs etcd")
	require.NoError(t, RefuseBesideEtcd([]Peer{converting, {Name: "c", ClusterID: "token"}}, false))
	restored := []Peer{{Name: "b", Offer: &Offer{Restored: true}}}
	require.ErrorContains(t, RefuseBesideEtcd(restored, false), "restore the same snapshot")
	require.NoError(t, RefuseBesideEtcd(restored, true))
}

// A full disk must not leave a directory in which etcd finds no "member", and therefore starts empty.
func TestConversion_OnAFullDiskKeepsEtcdsDirectoryOrLocksEtcdOut(t *testing.T) {
	for free := int64(1); free < 4*disk.SectorSize; free += 37 {
		m := &machine{home: simdisk.NewMem(0), log: simdisk.NewMem(0)}
		require.NoError(t, writeDurably(m.home, EtcdDir, etcdFiles))
		m.home.SetCapacity(m.home.Used() + free)
		c, err := BeginConversion(m.home, Nested, Offer{Name: "a"}, m.optionsFor(0))
		require.NoError(t, err)
		err = c.disable(testTime)
		require.Equal(t, err == nil, hasPlaceholder(m.home), "with %d free bytes: %v", free, err)
		require.NotEqual(t, refusesEtcd(m.home), holdsEtcd(m.home, EtcdDir), "with %d free bytes: %v", free, err)
	}
}
