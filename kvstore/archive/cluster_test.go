package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// cluster hosts Replicas with real stores and Archivers. A node runs only when it has an input or has
// asked to be woken, so a timer that an Archiver forgets makes a test fail.
type cluster struct {
	t       *testing.T
	now     core.Time
	wall    core.WallTime // wall clock at time 0
	rng     *rand.ChaCha8
	shared  Memory
	nodes   []*node
	mail    []core.Envelope
	options Options
	// configure, if not nil, adjusts the configuration of a node that starts.
	configure func(*node, *replica.Config)
	// fault, if not nil, is called before each access to the destination, and may make it fail.
	fault func(n *node, operation, name string) error
	// changed, if not nil, is called after each change of the destination.
	changed   func(operation, name string)
	responses map[any]replica.Response
	phases    []core.BackupPhase // phases that progress reports have named
	writes    int
	tags      int
	chains    map[core.Instance]kvstore.Chain // apply chain of the newest timeline, where known
}

type node struct {
	c      *cluster
	seat   core.Seat
	disk   *simdisk.Mem
	store  *kvstore.Store
	r      *replica.Replica // nil while the node is down
	wake   core.Time
	bucket Memory
	reopen *replica.Reopen // request in the last Output
	cut    bool            // true if the node exchanges no messages
	// leaseEnd, if not zero, makes the Archiver see the lease end at that time although the node stays
	// the master.
	leaseEnd    core.Time
	confirmedAt core.Time // if not zero, replaces the time of the last confirmation
	// hangs, if not nil, selects the jobs that do not finish until their bucket is interrupted.
	hangs   func(replica.JobKind) bool
	hanging []*replica.Job
	handles map[replica.JobKind]*handle
	open    int // number of open readers and writers
}

type leaseLimiter struct {
	*Archiver
	node *node
}

func (l leaseLimiter) Tick(now core.Time, host core.ArchiveHost, view *core.ArchiveView) core.Time {
	view.LeaseEnd = cmp.Or(l.node.leaseEnd, view.LeaseEnd)
	view.ConfirmedAt = cmp.Or(l.node.confirmedAt, view.ConfirmedAt)
	return l.Archiver.Tick(now, host, view)
}

func always(replica.JobKind) bool { return true }

func newCluster(t *testing.T, size int, options ...func(*cluster)) *cluster {
	c := &cluster{t: t, now: 1, wall: timeOf(0), rng: rand.NewChaCha8([32]byte{}), shared: Memory{}, options: Options{ChunkBytes: 4 << 10},
		responses: map[any]replica.Response{}, chains: map[core.Instance]kvstore.Chain{}}
	for k := range size {
		c.nodes = append(c.nodes, &node{c: c, seat: core.Seat(k), disk: simdisk.NewMem(0), bucket: c.shared})
	}
	for _, option := range options {
		option(c)
	}
	for _, n := range c.nodes {
		n.start()
	}
	return c
}

// runningCluster returns a cluster that has a verified backup and some archived writes after it.
func runningCluster(t *testing.T, size int, options ...func(*cluster)) *cluster {
	c := newCluster(t, size, options...)
	c.awaitVerifiedAfter(0)
	c.write(5)
	c.awaitArchived()
	return c
}

func (n *node) start() {
	c := n.c
	var err error
	n.store, err = kvstore.Open(kvstore.Options{Disk: n.disk, Path: "node.db"})
	require.NoError(c.t, err)
	n.handles = map[replica.JobKind]*handle{replica.JobArchive: {node: n}, replica.JobBackup: {node: n}}
	o := c.options
	o.Bucket = n.handles[replica.JobArchive]
	o.BulkBucket = n.handles[replica.JobBackup]
	cfg := replica.Config{Dir: "tlog", TLogMaxEntries: 10, Archiver: leaseLimiter{NewArchiver(o), n}, Rand: func(p []byte) { _, _ = c.rng.Read(p) },
		Core: core.Config{ClusterID: "ricky", Self: n.seat, LeasePeriod: 2 * time.Second, Seed: c.rng.Uint64()}}
	for k := range c.nodes {
		cfg.Core.Seats = append(cfg.Core.Seats, core.SeatConfig{Name: fmt.Sprint("n", k)})
	}
	if c.configure != nil {
		c.configure(n, &cfg)
	}
	n.r, err = replica.Open(cfg, n.disk, n.store, c.now)
	require.NoError(c.t, err)
	n.wake = c.now
}

func (n *node) kill() {
	n.r = nil
	n.hanging = nil
	n.open = 0
	n.disk.Crash()
}

func (n *node) status() core.ArchiveStatus { return n.r.Status(n.c.now).Archive }

// do passes an input to the node.
func (n *node) do(input func(*replica.Replica)) {
	input(n.r)
	n.wake = n.c.now
}

func (n *node) flush() {
	c := n.c
	for rounds := 0; n.r != nil && n.wake <= c.now; rounds++ {
		require.Less(c.t, rounds, 10_000, "the node spins")
		n.r.SetWallClock(c.now, c.wall.Add(c.now.Sub(0)))
		out := n.r.Flush(c.now)
		require.NoError(c.t, out.Fatal)
		n.wake = out.Wake
		if !n.cut {
			c.mail = append(c.mail, out.Send...)
		}
		for _, a := range out.Responses {
			c.noteResponse(a)
		}
		n.reopen = out.Reopen
		n.hanging = append(n.hanging, out.Jobs...)
		n.runJobs()
	}
}

func (c *cluster) noteResponse(a replica.Response) {
	if p, ok := a.Result.(core.BackupProgress); ok {
		c.phases = slices.Compact(append(c.phases, p.Phase))
		return
	}
	require.Nil(c.t, c.responses[a.Tag].Tag, "two responses")
	c.responses[a.Tag] = a
}

func (n *node) runJobs() {
	jobs := n.hanging
	n.hanging = nil
	for _, j := range jobs {
		h := n.handles[j.Kind]
		if h != nil && n.hangs != nil && n.hangs(j.Kind) && !h.interrupted {
			n.hanging = append(n.hanging, j)
			continue
		}
		j.Run()
		if j.Kind == replica.JobApply && n.r.Leads() {
			n.c.chains[n.store.Applied()] = n.store.Chain()
		}
		n.do(func(r *replica.Replica) { r.Finish(n.c.now, j) })
	}
	for _, h := range n.handles {
		h.interrupted = false
	}
}

// step advances the time to the next event, but by at most limit. Messages take a millisecond.
func (c *cluster) step(limit time.Duration) {
	next := c.now.Add(limit)
	for _, n := range c.nodes {
		if n.r != nil {
			n.runJobs()
			next = min(next, n.wake)
		}
	}
	if len(c.mail) > 0 {
		next = c.now
	}
	c.now = max(next, c.now.Add(time.Millisecond))
	mail := c.mail
	c.mail = nil
	for _, env := range mail {
		if n := c.nodes[env.To]; n.r != nil && !n.cut {
			env.Version = core.Version
			n.do(func(r *replica.Replica) { r.Deliver(c.now, env) })
		}
	}
	for _, n := range c.nodes {
		n.flush()
	}
}

func (c *cluster) pass(d time.Duration) {
	for end := c.now.Add(d); c.now < end; {
		c.step(end.Sub(c.now))
	}
}

// within fails the test unless done becomes true in the given time.
func (c *cluster) within(d time.Duration, what string, done func() bool) {
	c.t.Helper()
	for end := c.now.Add(d); !done(); c.step(end.Sub(c.now)) {
		if c.now >= end {
			for _, n := range c.nodes {
				if n.r != nil {
					c.t.Logf("n%d: %+v", n.seat, n.status())
				}
			}
			c.t.Fatalf("%s did not happen within %v", what, d)
		}
	}
}

// master waits for a master that is not cut off.
func (c *cluster) master() (m *node) {
	c.t.Helper()
	c.within(time.Minute, "an election", func() bool {
		for _, n := range c.nodes {
			if n.r != nil && !n.cut && n.r.Reads().Leased(func() core.Time { return c.now }) {
				m = n
			}
		}
		return m != nil
	})
	return m
}

func (c *cluster) follower() *node { return c.nodes[(int(c.master().seat)+1)%len(c.nodes)] }

// request makes an admin request and waits for its final response.
func (c *cluster) request(n *node, send func(r *replica.Replica, tag any)) replica.Response {
	c.t.Helper()
	return c.await(c.send(n, send), time.Minute)
}

func (c *cluster) send(n *node, send func(r *replica.Replica, tag any)) (tag any) {
	c.tags++
	tag = c.tags
	n.do(func(r *replica.Replica) { send(r, tag) })
	return tag
}

func (c *cluster) await(tag any, d time.Duration) replica.Response {
	c.t.Helper()
	c.within(d, "a response", func() bool { return c.responses[tag].Tag != nil })
	return c.responses[tag]
}

// write sets count keys to values of 1 KB, and returns the instance of the last update.
func (c *cluster) write(count int) (last core.Instance) {
	c.t.Helper()
	for range count {
		last = c.set(fmt.Sprint("key", c.writes%20), 1000)
	}
	return last
}

func (c *cluster) set(key string, size int) core.Instance {
	c.t.Helper()
	c.writes++
	value := make([]byte, size)
	_, _ = c.rng.Read(value)
	update := command.Encode(command.Set{Key: key, Value: value})
	tag := c.send(c.master(), func(r *replica.Replica, tag any) { r.Submit(replica.Request{Update: update, Tag: tag}) })
	a := c.await(tag, 20*time.Millisecond)
	require.NoError(c.t, a.Err)
	return a.Instance
}

// collapse removes as much of the log as possible from every running node.
func (c *cluster) collapse() {
	for _, n := range c.nodes {
		if n.r != nil {
			tag := c.send(n, func(r *replica.Replica, tag any) { r.Checkpoint(tag) })
			c.await(tag, time.Second)
			c.write(1)
			tag = c.send(n, func(r *replica.Replica, tag any) { r.Checkpoint(tag) })
			c.await(tag, time.Second)
		}
	}
	c.pass(2 * time.Second)
}

// awaitArchived checks that everything chosen so far is archived in little more than a second.
func (c *cluster) awaitArchived() {
	c.t.Helper()
	m := c.master()
	commit := m.r.Status(c.now).Commit
	c.within(1100*time.Millisecond, "archiving", func() bool {
		s := m.status()
		return s.State == core.ArchiveRunning && s.Archived.Instance >= commit
	})
}

func (c *cluster) awaitVerifiedAfter(i core.Instance) {
	c.t.Helper()
	m := c.master()
	c.within(5*time.Second, "a verified backup", func() bool {
		s := m.status()
		return s.LastVerified.Instance > i && s.Problem == ""
	})
}

func (c *cluster) awaitProblem(n *node, state core.ArchiveState, text string) {
	c.t.Helper()
	c.within(20*time.Second, "a report of "+text, func() bool {
		s := n.status()
		return s.State == state && strings.Contains(remedy.Message{Problem: s.Problem, Next: s.Next}.String(), text)
	})
}

func (c *cluster) backUp() core.FullBackup {
	c.t.Helper()
	a := c.request(c.master(), (*replica.Replica).BackUp)
	require.NoError(c.t, a.Err)
	return a.Result.(core.FullBackup)
}

func (c *cluster) catalog() *Catalog {
	catalog, err := ReadCatalog(c.shared)
	require.NoError(c.t, err)
	return catalog
}

// restore returns the instance and the apply chain at a point of the archive.
func (c *cluster) restore(target Target) (core.Instance, kvstore.Chain) {
	c.t.Helper()
	route, err := c.catalog().Locate(target)
	require.NoError(c.t, err)
	store, err := route.Open(Replay{Store: kvstore.Options{Disk: simdisk.NewMem(0), Path: "store"}, Owner: sampleOwner})
	require.NoError(c.t, err)
	defer func() { require.NoError(c.t, store.Close()) }()
	return store.Applied(), store.Chain()
}

// requireIntact checks that the archive has the given number of ranges and no damage, that the master
// advertises those ranges, and that the latest point is the master's state.
func (c *cluster) requireIntact(ranges int) {
	c.t.Helper()
	c.awaitArchived()
	report, err := c.catalog().Verify(nil)
	require.NoError(c.t, err)
	require.Empty(c.t, report.Damage)
	require.Len(c.t, report.Ranges, ranges)
	c.requireAdvertised(report.Ranges)
	i, chain := c.restore(Target{})
	require.Equal(c.t, c.chains[i], chain)
}

func (c *cluster) requireAdvertised(ranges []Range) {
	c.t.Helper()
	var want []core.ArchiveRange
	for _, r := range ranges {
		want = append(want, core.ArchiveRange{Timeline: r.Timeline, From: r.From.status(), To: r.To.status()})
	}
	require.Equal(c.t, want, c.master().status().Ranges)
}

func (c *cluster) names(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.shared)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

var errInjected = errors.New("injected fault")

// fail makes the given operation fail for the names with the given prefix. An empty operation selects all.
func (c *cluster) fail(operation, prefix string) {
	c.fault = func(_ *node, op, name string) error {
		if (operation == "" || op == operation) && strings.HasPrefix(name, prefix) {
			return errInjected
		}
		return nil
	}
}

// handle is the Bucket of one worker of a node.
type handle struct {
	node        *node
	interrupted bool
	transferred int64
}

func (h *handle) intercept(operation, name string) error {
	if h.interrupted {
		return errors.New("interrupted")
	}
	if fault := h.node.c.fault; fault != nil {
		return fault(h.node, operation, name)
	}
	return nil
}

func (h *handle) noteChange(operation, name string) {
	if changed := h.node.c.changed; changed != nil {
		changed(operation, name)
	}
}

func (h *handle) Interrupt() { h.interrupted = true }

func (h *handle) Transferred() int64 { return h.transferred }

func (h *handle) Create(name string) (Writer, error) {
	if err := h.intercept("create", name); err != nil {
		return nil, err
	}
	w, err := h.node.bucket.Create(name)
	h.node.open++
	return &handleWriter{Writer: w, handle: h, name: name}, err
}

func (h *handle) Open(name string) (io.ReadCloser, error) {
	if err := h.intercept("open", name); err != nil {
		return nil, err
	}
	from, err := h.node.bucket.Open(name)
	if err != nil {
		return nil, err
	}
	h.node.open++
	return handleReader{from, h.node}, nil
}

func (h *handle) List(prefix string) ([]Object, error) {
	if err := h.intercept("list", prefix); err != nil {
		return nil, err
	}
	return h.node.bucket.List(prefix)
}

func (h *handle) Delete(name string) error {
	if err := h.intercept("delete", name); err != nil {
		return err
	}
	defer h.noteChange("delete", name)
	return h.node.bucket.Delete(name)
}

type handleReader struct {
	io.Reader
	node *node
}

func (r handleReader) Close() error {
	r.node.open--
	return nil
}

type handleWriter struct {
	Writer
	handle *handle
	name   string
}

func (w *handleWriter) Write(p []byte) (int, error) {
	if err := w.handle.intercept("write", w.name); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}

func (w *handleWriter) Commit() error {
	w.handle.node.open--
	if err := w.handle.intercept("commit", w.name); err != nil {
		return err
	}
	if err := w.Writer.Commit(); err != nil {
		return err
	}
	w.handle.noteChange("commit", w.name)
	return w.handle.intercept("acknowledge", w.name)
}

func (w *handleWriter) Abort() {
	w.handle.node.open--
	w.Writer.Abort()
}
