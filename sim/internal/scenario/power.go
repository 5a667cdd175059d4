package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A blackout is one test case for recovery from a power loss. It interrupts a fixed run of three
// nodes at one disk operation.
type blackout struct {
	// seat is the node whose disk triggers the power loss, and op is the number of the disk
	// operation at which it does so.
	seat core.Seat
	op   int
	// victims is the set of nodes that lose power.
	victims core.SeatSet
	// image selects the state of the disk after the power loss. Each value stands for one
	// combination of unsynced writes that were kept or lost.
	image int
	// late is true if the master restarts only after the other nodes have continued without it.
	late bool
	// again is the disk operation during recovery at which the power fails a second time, or
	// negative if it does not. againImage selects the resulting disk image.
	again      int
	againImage int
}

func (b blackout) String() string {
	s := fmt.Sprintf("n%d op=%d victims=%v image=%d", b.seat, b.op, b.victims, b.image)
	if b.late {
		s += " (master restarts late)"
	}
	if b.again >= 0 {
		s += fmt.Sprintf(" again=%d image=%d", b.again, b.againImage)
	}
	return s
}

// PowerReport holds the results of a power loss sweep.
type PowerReport struct {
	Boundaries int // disk operations at which a power loss was tested
	Images     int // test cases run, one per disk image
	Lost       int // cases that lost an acknowledged update or failed a safety check
	Stuck      int // cases in which the cluster did not recover
	Failures   []string
	muted      bool
}

// These constants limit the number of disk images that are tested per power loss. All possible
// images are generated if at most imageLimit operations are pending. An evenly spaced sample is
// then tested: at most firstImages for the first power loss, and at most secondImages for the
// second.
const (
	imageLimit   = 6
	firstImages  = 96
	secondImages = 6
)

// A Boundary is a point at which a power loss is tested. It identifies a disk operation by node and
// operation number.
type Boundary struct {
	Seat core.Seat
	Op   int
}

// Boundaries returns all points at which a power loss can be tested, one for each disk operation of
// the run that the test cases share.
func Boundaries() []Boundary {
	var all []Boundary
	for seat, ops := range fixedRunOps() {
		for op := range ops {
			all = append(all, Boundary{Seat: core.Seat(seat), Op: op})
		}
	}
	return all
}

// Add merges the results in o into rep.
func (rep *PowerReport) Add(o PowerReport) {
	rep.Boundaries += o.Boundaries
	rep.Images += o.Images
	rep.Lost += o.Lost
	rep.Stuck += o.Stuck
	rep.Failures = append(rep.Failures, o.Failures...)
}

// Power runs all test cases for a power loss at b. If outcomeOnly is set, the safety checks are
// ignored. A case then fails only if its final state is wrong, for example if an acknowledged
// update is missing.
func Power(b Boundary, outcomeOnly bool) PowerReport {
	rep := PowerReport{Boundaries: 1, muted: outcomeOnly}
	rep.boundary(b.Seat, b.Op)
	return rep
}

// boundary tests a power loss of one, two and all three nodes at the given operation, with each
// sampled disk image. For the loss of all nodes, it also tests a second power loss at every
// operation of the recovery.
func (rep *PowerReport) boundary(seat core.Seat, op int) {
	one := core.SeatSet(0).With(seat)
	next := core.Seat((int(seat) + 1) % 3)
	var found images
	for _, b := range []blackout{{victims: one}, {victims: one.With(next)}, {victims: 0b111}, {victims: 0b111, late: true}} {
		b.seat = seat
		b.op = op
		b.again = -1
		for b.image = 0; b.image == 0 || b.image < len(found); b.image++ {
			rep.try(b, &found, nil)
		}
	}
	for _, i := range []int{0, max(len(found)-1, 0)} {
		rep.recovery(blackout{seat: seat, op: op, victims: 0b111, image: i}, &found)
	}
}

func (rep *PowerReport) recovery(b blackout, found *images) {
	for b.again = 0; ; b.again++ {
		var second images
		for b.againImage = 0; b.againImage == 0 || b.againImage < len(second); b.againImage++ {
			if c := rep.try(b, found, &second); c.finished || c.deaths < 2 {
				return // every operation of the recovery has been tested
			}
		}
	}
}

// images caches the disk images that a power loss can leave, in a fixed order. The first test case
// that reaches the power loss fills the cache for the others.
type images []*simdisk.Mem

func (m *images) nth(d *simdisk.Mem, n, most int) *simdisk.Mem {
	if *m == nil {
		var all images
		for _, image := range d.Images(imageLimit, true) {
			all = append(all, image)
		}
		count := min(len(all), most)
		for k := range count {
			*m = append(*m, all[k*(len(all)-1)/max(count-1, 1)])
		}
	}
	return (*m)[n].Clone()
}

func (rep *PowerReport) try(b blackout, first, second *images) *blackoutRun {
	c := b.run(first, second, rep.muted)
	if c.finished {
		return c
	}
	rep.Images++
	switch {
	case c.Problem == "":
		return c
	case c.Failure != nil && c.Failure.Check == "liveness":
		rep.Stuck++
	default:
		rep.Lost++
	}
	if len(rep.Failures) < 20 {
		rep.Failures = append(rep.Failures, fmt.Sprintf("%v: %s", b, c.Problem))
	}
	return c
}

// blackoutRun holds the state of a running test case.
type blackoutRun struct {
	*stage.Stage
	blackout
	first, second *images
	deaths        int
	finished      bool // the recovery completed before the second power loss was due
}

// unevenDisks is a Decider that injects no faults but makes syncs slow on every node except n1, the
// first master. This exposes a vote that is counted before it is durable.
type unevenDisks struct{}

// Choose implements choice.Decider.
func (unevenDisks) Choose(id choice.Identity, odds choice.Odds) int {
	if id.Kind == choice.DecideJobTime && id.B == uint8(replica.JobSync) && id.A != 1 {
		return odds.Outcomes
	}
	return 0
}

// fixedRun sets up the run that all test cases share: first boot, writes and a change of master.
func fixedRun(muted bool) (*stage.Stage, *stage.Writer) {
	o := stage.Options(3)
	o.MaxEntries = 5
	o.Sync = "disk"
	// Small limits make the short run include checkpoints and log removal.
	o.FreezeEntries = 3
	o.Retain = 0
	o.Hold = 1
	s := stage.Of(sim.NewWorld(1, o, unevenDisks{}))
	s.Muted = muted
	s.StartAll()
	wr := s.Writer(1, 8)
	s.Push(cluster.Event{At: s.Lease(10), Kind: cluster.EvScript, Run: func() { wr.Limit = 12 }})
	s.Push(cluster.Event{At: s.Lease(6), Kind: cluster.EvScript, Run: func() {
		if n := s.Serving(); n != nil {
			s.SendAdmin(n, cluster.DropMaster, nil)
		}
	}})
	return s, wr
}

// fixedRunLength is the duration of the run that all power loss tests share, in tenths of a lease
// period.
const fixedRunLength = 35

// fixedRunOps returns the number of disk operations that each node performs in the fixed run
// without a power loss.
func fixedRunOps() []int {
	s, _ := fixedRun(true)
	s.Wait(fixedRunLength)
	ops := make([]int, len(s.Nodes))
	for i, n := range s.Nodes {
		ops[i] = n.Disk.Counters().Mutations
	}
	return ops
}

func (b blackout) run(first, second *images, muted bool) *blackoutRun {
	s, wr := fixedRun(muted)
	c := &blackoutRun{Stage: s, blackout: b, first: first, second: second}
	s.Script.Starts = c.starts
	s.Script.Started = c.started
	s.Script.Died = c.died
	s.Wait(fixedRunLength)
	if c.finished {
		return c
	}
	if s.OK() && c.deaths == 0 {
		s.Failf("operation %d of n%d was never reached", b.op, b.seat)
	}
	wr.Stopped = true
	s.Converge()
	for _, n := range s.Nodes {
		if s.OK() {
			if lost := wr.Lost(n); lost != nil {
				s.Failf("n%d lost %v", n.Seat, lost)
			}
		}
	}
	return c
}

// starts is called when a node starts, and schedules the failure of the target node's disk. The
// disk fails at operation c.op after the first start, and at operation c.again after the second.
func (c *blackoutRun) starts(n *cluster.Node) {
	switch {
	case n.Seat != c.seat:
	case n.Life == 1:
		n.Disk.FailAfter(c.op)
	case n.Life == 2 && c.again >= 0:
		n.Disk.FailAfter(c.again)
	}
}

func (c *blackoutRun) started(n *cluster.Node) {
	if n.Seat == c.seat && n.Life == 2 && c.again >= 0 {
		c.finished = true
		c.Done = true
	}
}

// died is called when the target node's disk fails. It cuts the power to the victims and schedules
// their restart.
func (c *blackoutRun) died(n *cluster.Node) {
	c.deaths++
	image := c.image
	from := c.first
	most := firstImages
	if c.deaths == 2 {
		image = c.againImage
		from = c.second
		most = secondImages
	}
	if c.deaths > 2 || n.Seat != c.seat {
		c.Failf("n%d died unexpectedly (death number %d in this run)", n.Seat, c.deaths)
		return
	}
	serving := c.Serving()
	for _, v := range c.Nodes {
		if v == n || c.deaths == 1 && c.victims.Has(v.Seat) && v.Up {
			c.blackOut(v, v == n, c.late && v == serving, image, func(d *simdisk.Mem) *simdisk.Mem { return from.nth(d, image, most) })
		}
	}
}

func (c *blackoutRun) blackOut(v *cluster.Node, first, late bool, image int, found func(*simdisk.Mem) *simdisk.Mem) {
	v.End()
	switch {
	case first:
		v.Disk = found(v.Disk)
	case (image+int(v.Seat))%2 == 0:
		v.Disk.PowerLoss(simdisk.KeepAll)
	default:
		v.Disk.PowerLoss(simdisk.LoseAll)
	}
	c.TraceExit(trace.PowerLoss, v.Id(), "loses power, image %d", image)
	// Restart the node shortly, unless it must stay down until the final recovery phase.
	if !late {
		c.Push(cluster.Event{At: c.Now + c.Lease(1)/10, Kind: cluster.EvStart, Node: v.Id()})
	}
}
