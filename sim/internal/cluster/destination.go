package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing/iotest"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates the backup destination and its faults. The destination keeps the contract of
// archive.Bucket and nothing more: a request that has failed may have taken effect, or may still do so.

// Destination is the storage to which all nodes archive if Options.Archive is set.
type Destination struct {
	w       *World
	objects archive.Memory
	outages []*outage // outages in progress
	// LateUntil is the simulated time at which the last late request takes effect.
	LateUntil int64
}

// outage is a period in which the destination is unreachable, is full or hangs for some nodes.
type outage struct {
	class config.Fault
	seats core.SeatSet
}

var (
	errUnreachable  = errors.New("the destination is unreachable")
	errFull         = errors.New("the destination is full")
	errResponseLost = errors.New("the response was lost")
	errInterrupted  = errors.New("the request was interrupted")
)

// ArchiveOptions returns the options of the nodes' archivers, except for the destination. All periods
// scale with the lease period.
func ArchiveOptions(o *config.Options) archive.Options {
	return archive.Options{Destination: "the simulated destination", Interval: o.Tenths(o.Archive),
		Retention: o.Tenths(o.ArchiveRetention), SegmentPeriod: o.Tenths(cmp.Or(o.ArchivePeriod, 5)),
		CheckPeriod: 3 * o.Lease, IdlePeriod: 3 * o.Lease, Timeout: o.Tenths(cmp.Or(o.ArchiveTimeout, 20)),
		SegmentBytes: o.ArchiveBytes, ChunkBytes: o.ArchiveBytes}
}

// newArchiver returns the archiver for a new process, or nil if the run has no destination.
func (n *Node) newArchiver() core.Archiver {
	n.Archiver = nil
	if n.W.Opts.Archive > 0 {
		deleted := map[string]bool{}
		opts := ArchiveOptions(&n.W.Opts)
		opts.Rare = n.rareHook()
		opts.Bucket = &bucket{n: n, kind: replica.JobArchive, deleted: deleted}
		opts.BulkBucket = &bucket{n: n, kind: replica.JobBackup, deleted: deleted}
		n.Archiver = archive.NewArchiver(opts)
	}
	return n.Archiver
}

// slot may start outages and request a full backup in the given fault slot.
func (d *Destination) slot(slot uint32) {
	if d.w.Opts.Archive > 0 && !d.w.Healed {
		d.drawOutages(slot)
		d.drawBackup(slot)
		d.drawDamage(slot)
	}
}

// drawDamage may corrupt or delete one object. The marker is spared, because only an operator can replace it.
func (d *Destination) drawDamage(slot uint32) {
	w := d.w
	id := choice.Identity{N: slot}
	c := w.Choose(id, choice.DecideDestinationDamage,
		choice.Odds{PPM: w.Opts.Rates[config.FaultDestinationDamage], Outcomes: OffsetSteps})
	if c == 0 {
		return
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(d.objects)),
		func(name string) bool { return name == archive.MarkerName })
	if len(names) == 0 {
		w.noEffect(id, choice.DecideDestinationDamage, "the archive is empty")
		return
	}
	pick := choice.Mix(uint64(c))
	name := names[c%len(names)]
	var data []byte
	if pick%3 == 0 && !strings.HasPrefix(name, "histories/") {
		w.TraceCluster(trace.Fault, -1, "%s disappears from the destination", name)
		delete(d.objects, name)
	} else {
		w.TraceCluster(trace.Fault, -1, "%s is corrupted in the destination", name)
		data = slices.Clone(d.objects[name])
		data[pick/3%uint64(len(data))] ^= byte(1 + w.Counts[config.FaultDestinationDamage]%255)
		d.objects[name] = data
	}
	w.Counts[config.FaultDestinationDamage]++
	w.Checks.ObjectDamaged(name, data)
}

// drawBackup may ask the master for a full backup.
func (d *Destination) drawBackup(slot uint32) {
	w := d.w
	odds := choice.Odds{PPM: w.Opts.Rates[config.FaultBackupRequest], Outcomes: 1}
	if w.Choose(choice.Identity{N: slot}, choice.DecideBackupRequest, odds) == 0 {
		return
	}
	if w.Truth.Leases.Holder == core.NoSeat {
		w.noEffect(choice.Identity{N: slot}, choice.DecideBackupRequest, "there is no master")
		return
	}
	w.Counts[config.FaultBackupRequest]++
	truth := w.Truth
	acknowledged := truth.Serving.Acknowledged
	master := w.Nodes[truth.Leases.Holder]
	backUp := func(r *replica.Replica, _ core.Time, tag any) { r.BackUp(tag) }
	w.SendAdmin(master, backUp, func(r *Request) {
		if r.Outcome == Success && truth == w.Truth {
			w.Checks.BackedUp(master, acknowledged)
		}
	})
}

// hangAtShutdown may make the destination hang during the final shutdown, which must not wait for it.
func (d *Destination) hangAtShutdown() {
	if d.w.Opts.Archive > 0 && d.w.Opts.Rates[config.FaultDestinationHang] > 0 {
		d.beginOutage(config.FaultDestinationHang, d.w.Seats())
	}
}

// drawOutages may start outages in the given fault slot. An outage that is in progress when all other
// faults end lasts until the cluster has recovered, which it must do without its destination.
func (d *Destination) drawOutages(slot uint32) {
	w := d.w
	for _, class := range []config.Fault{config.FaultDestinationDown, config.FaultDestinationFull, config.FaultDestinationHang} {
		id := choice.Identity{N: slot, M: uint32(class)}
		c := w.Choose(id, choice.DecideOutage, choice.Odds{PPM: w.Opts.Rates[class], Outcomes: len(w.Durations.Fault) - 1})
		if c == 0 {
			continue
		}
		seats := w.Seats()
		if k := w.Choose(id, choice.DecideOutageTarget, choice.Odds{PPM: 300_000, Outcomes: len(w.Nodes)}); k > 0 {
			seats = w.Nodes[k-1].Self()
		}
		o := d.beginOutage(class, seats)
		w.Push(Event{At: w.Now + 2*w.Durations.Fault[c], Kind: EvScript, Run: func() {
			if !w.Healed {
				d.endOutage(o)
			}
		}})
	}
}

func (d *Destination) beginOutage(class config.Fault, seats core.SeatSet) *outage {
	d.w.Counts[class]++
	d.w.TraceCluster(trace.Fault, -1, "%v begins for %s", class, config.SeatNames(seats))
	o := &outage{class, seats}
	d.outages = append(d.outages, o)
	return o
}

func (d *Destination) endOutage(o *outage) {
	k := slices.Index(d.outages, o)
	if k < 0 {
		return
	}
	d.w.TraceCluster(trace.Fault, -1, "%v ends for %s", o.class, config.SeatNames(o.seats))
	d.outages = slices.Delete(d.outages, k, k+1)
	for _, n := range d.w.Nodes {
		for _, r := range n.Jobs {
			if r.hangs && !d.affects(n, config.FaultDestinationHang) {
				n.completeNow(r)
			}
		}
	}
}

// EndOutages ends all outages that are in progress.
func (d *Destination) EndOutages() {
	for len(d.outages) > 0 {
		d.endOutage(d.outages[0])
	}
}

func (d *Destination) create(n *Node, writer *Truth, name string, data []byte) error {
	if _, exists := d.objects[name]; exists {
		return fmt.Errorf("%s: %w", name, archive.ErrExists)
	}
	d.w.Line(trace.Disk, n.Id(), "creates %s in the destination", name)
	d.objects[name] = data
	d.w.Checks.ObjectCreated(writer, name, data)
	return nil
}

func (d *Destination) delete(n *Node, name string) {
	d.w.Line(trace.Disk, n.Id(), "deletes %s from the destination", name)
	delete(d.objects, name)
	d.w.Coverage.Hit(MarkArchiveExpired)
	d.w.Checks.ObjectDeleted(name)
}

func (d *Destination) affects(n *Node, class config.Fault) bool {
	return slices.ContainsFunc(d.outages, func(o *outage) bool { return o.class == class && o.seats.Has(n.Seat) })
}

// destinationDelay returns the extra delay injected into a job that accesses the destination.
func (n *Node) destinationDelay(id choice.Identity) int64 {
	w := n.W
	if w.Healed {
		return 0
	}
	c := w.Choose(id, choice.DecideDestinationDelay, choice.Odds{PPM: w.Opts.Rates[config.FaultDestinationSlow], Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 {
		return 0
	}
	w.Counts[config.FaultDestinationSlow]++
	return w.Durations.Fault[c]
}

// destinationResponds reports whether a job that accesses the destination can complete now. It cannot
// if it hangs, or if it has completed ahead of its schedule.
func (n *Node) destinationResponds(r *RunningJob) bool {
	r.hangs = !r.interrupted && n.W.Destination.affects(n, config.FaultDestinationHang)
	return !r.hangs && slices.Contains(n.Jobs, r)
}

// completeNow makes a job complete at once, in place of its scheduled completion.
func (n *Node) completeNow(r *RunningJob) {
	r.hangs = false
	n.W.Push(Event{At: n.W.Now, Kind: evJob, Node: n.Id(), Life: n.Life, N: r.N, job: r})
}

// bucket is the archive.Bucket that one kind of job of a process uses.
type bucket struct {
	n    *Node
	kind replica.JobKind
	// interrupts counts the calls to Interrupt, each of which breaks the open readers and writers.
	interrupts int
	deleted    map[string]bool // never iterated, so map order cannot affect a run
}

// Interrupt implements archive.Bucket.
func (b *bucket) Interrupt() {
	b.interrupts++
	for _, r := range b.n.Jobs {
		if r.Job.Kind == b.kind && !r.interrupted {
			r.cutShort(1)
			b.n.completeNow(r)
		}
	}
}

// Transferred implements archive.Bucket. A simulated transfer has no partial progress.
func (*bucket) Transferred() int64 { return 0 }

// cutShort lets a job start only the given number of requests to the destination. The job sees no
// response to the last of them.
func (r *RunningJob) cutShort(requests int) {
	r.interrupted = true
	r.requestsLeft = requests
}

// injects decides whether a fault of the given class affects the current request. It returns 0 if
// not, and otherwise a number from 1 to outcomes.
func (b *bucket) injects(class config.Fault, outcomes int) int {
	w := b.n.W
	if w.Healed {
		return 0
	}
	id := choice.Identity{A: b.n.Id(), N: b.n.destinationRequests, M: uint32(class)}
	c := w.Choose(id, choice.DecideDestinationFault, choice.Odds{PPM: w.Opts.Rates[class], Outcomes: outcomes})
	if c > 0 {
		w.Counts[class]++
	}
	return c
}

// send returns an error if a request does not reach the destination.
func (b *bucket) send() error {
	n := b.n
	job := n.LastJob
	n.W.Checks.UsingDestination(n, b.kind)
	n.destinationRequests++
	if job.interrupted && job.requestsLeft == 0 {
		return errInterrupted
	}
	job.requestsLeft--
	if n.W.Destination.affects(n, config.FaultDestinationDown) || b.injects(config.FaultDestinationFail, 1) > 0 {
		return errUnreachable
	}
	return nil
}

// cutOff reports whether the current request is the last one of an interrupted job.
func (b *bucket) cutOff() bool { return b.n.LastJob.interrupted && b.n.LastJob.requestsLeft == 0 }

// read returns an error if a request without an effect fails.
func (b *bucket) read() error {
	if err := b.send(); err != nil || !b.cutOff() {
		return err
	}
	return errInterrupted
}

// change performs a request with an effect, which may occur after the request has failed.
func (b *bucket) change(effect func() error) error {
	w := b.n.W
	if c := b.injects(config.FaultDestinationLate, len(w.Durations.Fault)-1); c > 0 {
		at := w.Now + w.Durations.Fault[c]
		w.Destination.LateUntil = max(w.Destination.LateUntil, at)
		w.Push(Event{At: at, Kind: EvScript, Run: func() { _ = effect() }}) // no caller waits for the response
		return errResponseLost
	}
	err := effect()
	switch lost := b.injects(config.FaultDestinationLose, 2); {
	case lost == 1 || b.cutOff():
		return errResponseLost
	case lost == 2: // the client library repeats the request
		return effect()
	default:
		return err
	}
}

// List implements archive.Bucket.
func (b *bucket) List(prefix string) ([]archive.Object, error) {
	if err := b.read(); err != nil {
		return nil, err
	}
	return b.n.W.Destination.objects.List(prefix)
}

// Open implements archive.Bucket.
func (b *bucket) Open(name string) (io.ReadCloser, error) {
	if err := b.read(); err != nil {
		return nil, err
	}
	objects := b.n.W.Destination.objects
	from, err := objects.Open(name)
	if err != nil {
		return nil, err
	}
	r := &objectReader{Reader: from, bucket: b, interrupts: b.interrupts}
	if b.injects(config.FaultDestinationLose, 1) > 0 { // the transfer breaks halfway
		r.Reader = io.MultiReader(io.LimitReader(from, int64(len(objects[name])/2)), iotest.ErrReader(errResponseLost))
	}
	return r, nil
}

// Delete implements archive.Bucket.
func (b *bucket) Delete(name string) error {
	n := b.n
	n.W.Checks.DeletingObject(n, name)
	if err := b.send(); err != nil {
		return err
	}
	b.deleted[name] = true
	return b.change(func() error {
		n.W.Destination.delete(n, name)
		return nil
	})
}

// Create implements archive.Bucket.
func (b *bucket) Create(name string) (archive.Writer, error) {
	b.n.W.Checks.WritingObject(b.n, name, b.deleted[name])
	return &objectWriter{bucket: b, name: name, interrupts: b.interrupts}, nil
}

type objectReader struct {
	io.Reader
	bucket     *bucket
	interrupts int
}

func (r *objectReader) Read(p []byte) (int, error) {
	n := r.bucket.n
	if r.interrupts != r.bucket.interrupts {
		return 0, errInterrupted
	}
	if n.W.Destination.affects(n, config.FaultDestinationDown) {
		return 0, errUnreachable
	}
	return r.Reader.Read(p)
}

func (*objectReader) Close() error { return nil }

type objectWriter struct {
	bucket     *bucket
	name       string
	data       []byte
	interrupts int
	err        error // set once the object can no longer be committed
}

func (o *objectWriter) send() error {
	b := o.bucket
	switch {
	case o.err != nil:
	case o.interrupts != b.interrupts:
		o.err = errInterrupted
	case b.n.W.Destination.affects(b.n, config.FaultDestinationFull):
		o.err = errFull
	default:
		o.err = b.send()
	}
	return o.err
}

func (o *objectWriter) Write(p []byte) (int, error) {
	if err := o.send(); err != nil {
		return 0, err
	}
	o.data = append(o.data, p...)
	return len(p), nil
}

func (o *objectWriter) Commit() error {
	if err := o.send(); err != nil {
		return err
	}
	o.Abort()
	n := o.bucket.n
	writer := n.Truth
	n.W.Checks.CommittingObject(n, o.name)
	return o.bucket.change(func() error { return n.W.Destination.create(n, writer, o.name, o.data) })
}

func (o *objectWriter) Abort() { o.err = errors.New("the object was already committed or aborted") }
