package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Options holds the parameters of one run. Together with the seed, they determine the run
// completely. Probabilities are in parts per million (ppm), and durations are in simulated time.
// [Fields] maps each field to its name in the text form. The comments on the fields are the source of
// the list of options in docs/reference/simulator-options.md.
type Options struct {
	Nodes  int           // number of nodes, including learners
	Lease  time.Duration // lease period of the nodes
	Leases int           // duration of the fault injection phase, in lease periods
	// DiskTimeout is the disk timeout of the nodes in lease periods, or 0 for their own lease period.
	DiskTimeout int

	Delay     string // name of the message delay distribution
	Lose      int    // probability that a message is dropped
	Duplicate int    // probability that a frame is delivered twice
	FIFO      bool   // whether each link delivers messages in order

	// Sites is the number of network sites, to which nodes are assigned round-robin. Zero places
	// all nodes at one site.
	Sites int
	// Far is the name of the delay distribution for messages to a site with a higher index. The
	// value "same" selects the distribution used within a site.
	Far string
	// FarBack is the name of the delay distribution for messages to a site with a lower index, or
	// "same" for the distribution used within a site.
	FarBack string
	// ShareFrames packs the messages that one event loop iteration sends to a peer into one frame.
	ShareFrames bool
	// Burst is the probability that a message starts a loss burst, during which its link drops most
	// messages.
	Burst int
	// LoseKind names the group of message kinds that is dropped selectively, or is "none".
	LoseKind string
	// LoseKindRate is the probability that a message in the group named by LoseKind is dropped.
	LoseKindRate int
	// Bandwidth is the capacity of each link in bytes per second, or 0 for no limit.
	Bandwidth int
	// Queue is the number of bytes that may wait for a link with limited bandwidth.
	Queue int
	// Reset is the probability that a connection is reset after a frame.
	Reset int
	// Corrupt is the probability that a frame is corrupted in transit.
	Corrupt int
	// Replay is the probability that a message is delivered again much later.
	Replay int
	// LeaseReplay is the probability that a lease message is delivered again later. It is drawn
	// eight times per message, so several copies may arrive.
	LeaseReplay int
	// StaleResponse is the probability that a request brings back the response to an earlier request
	// of its kind, which may have been sent by an earlier process.
	StaleResponse int

	Sync    string // name of the distribution of fsync durations
	Stall   int    // probability that a job that calls fsync stalls
	SlowJob int    // probability that an apply or read job is delayed

	// Fault is the probability of a fault in each time slot. A slot lasts half a lease period.
	Fault int
	// Faults is the set of classes that may be injected in a time slot.
	Faults FaultSet
	// Aim makes the jobs of a node stall while it is in an unusual condition, such as a repair, and makes that node
	// the preferred victim of faults.
	Aim bool
	// JobCrash is the probability that a node crashes during a job that calls fsync.
	JobCrash int
	// OpenCrash is the probability that a node crashes during startup.
	OpenCrash int
	// Power is the probability that a crash of unspecified type is a power loss.
	Power int
	// Lost is the probability that a power loss discards each unsynced disk operation.
	Lost int
	// Torn is the probability that a write lost in a power loss is torn instead of being discarded
	// completely.
	Torn int
	// WritebackError is the probability that the kernel silently fails to write back the dirty
	// pages of a crashed process.
	WritebackError int
	// Evict is the probability that the page cache drops dirty pages after a failed writeback.
	Evict int
	// ExposeFreed allows a file that grew before a power loss to contain data from deleted files.
	ExposeFreed bool
	// PartialWrite is the probability that a crash during a write leaves a prefix of the data in
	// the file.
	PartialWrite int
	// Misread is the probability that one read in a job transiently returns corrupt data.
	Misread int

	// OldVersion is the probability that a node starts with the previous binary, which lacks the
	// newest protocol version.
	OldVersion int
	// HoldVersion makes the processes that OldVersion selects run the current binary and hold the previous
	// protocol version.
	HoldVersion bool

	// ClockError is the maximum error of a clock's rate, in parts per million. A lease is safe up
	// to 19,600, because its margin is twice the drift bound of 2%.
	ClockError int
	// Drift allows clocks to exceed the declared drift bound. Any clock may then stop, including the
	// master's, and overlapping leases are counted instead of reported.
	Drift bool
	// LeaseReads lets a master serve reads without the confirmation of a quorum. With Drift, they may be stale.
	LeaseReads bool
	// WallClocks gives the nodes wall clocks, so that they stamp entries. FaultClockJump requires it.
	WallClocks bool
	// AdverseClocks gives the master the slowest clock and the other nodes the fastest.
	AdverseClocks bool
	// UnevenLeases configures the nodes with different lease periods.
	UnevenLeases bool
	// LoopPause is the probability that a process pauses after an event loop iteration.
	LoopPause int
	// ReadPause is the probability that a process pauses while it serves a read.
	ReadPause int
	// ReadAlone is the probability that a pause during a read affects only the reader, while the
	// rest of the process keeps running.
	ReadAlone int
	// ReadHold is the probability that a reader is slow and holds its view of the store for a long
	// time.
	ReadHold int

	// LeaveOut keeps a minority of the nodes down or partitioned while the others must recover.
	LeaveOut bool
	// Diverge is the probability, per time slot, that one state machine applies an update
	// incorrectly.
	Diverge int
	// LoseSite is the probability that a whole datacentre stays down after fault injection ends. An
	// operator then tells the cluster to stop waiting for it.
	LoseSite int
	// QuietInterval is the number of lease periods between fault-free periods, during which the
	// cluster must recover. Zero disables these periods.
	QuietInterval int

	Clients int // number of concurrent clients
	Ops     int // number of operations per client
	Keys    int // number of distinct keys, accessed with a skew towards the first keys
	// Ranges enables the operations on ranges of keys.
	Ranges bool
	// LongKeys uses keys with a common prefix of about 512 bytes.
	LongKeys bool
	// EdgeSizes pads many values to lengths at or near the size limits of the store's pages and
	// buffers.
	EdgeSizes bool
	// BinaryKeys uses keys that are prefixes of each other and contain the bytes 0x00 and 0xff.
	BinaryKeys bool
	// Pipeline is the maximum number of requests in flight on a client connection. Values below 2
	// disable pipelining.
	Pipeline int
	// MaxPending limits the number of updates, and of reads, that may be queued in a process. Zero
	// selects the defaults, which a run never reaches.
	MaxPending int
	// ValueLimit is the length from which every second node rejects a value, or 0 for the default.
	ValueLimit int
	// SizeLimit is the size of the live data in bytes above which the first of every three nodes refuses updates that
	// add data, or 0 for no limit. The second one has a limit that is 50% higher, and the third one has none.
	SizeLimit int
	// Think names the distribution of a client's pause between operations.
	Think string
	// ClientLose is the probability that a client request or response is lost.
	ClientLose int
	// Wide enables all types of operations, with values that range from empty to several pages.
	Wide bool
	// Weak is the probability that a query accepts stale data and may be sent to any node.
	Weak int
	// Retry is the probability that a client retries an update whose outcome is unknown.
	Retry int
	// LockOps is the probability that an operation acquires or releases a lock. These operations
	// test updates that are byte-for-byte identical for all clients.
	LockOps int
	// Mixed is the probability that an operation is a sequence of random updates.
	Mixed int
	// Users is the probability that an operation changes or lists users. If it is 0, all clients
	// are anonymous.
	Users int
	// Bulk is the number of distinct keys in a write-only background workload. Zero disables this
	// workload.
	Bulk int
	// MVCCClients is the number of clients of each type that use the etcd key space. If Users is
	// nonzero, the only type is a client that uses the leases of other users.
	MVCCClients int
	// MVCCKeys is the number of additional keys in the etcd key space, which a client writes and
	// deletes in large transactions. It requires MVCCClients.
	MVCCKeys int
	// HistoryAge is the age at which the master compacts the history of the etcd key space, in tenths
	// of a lease period. Zero selects the default, which a run never reaches.
	HistoryAge int
	// HistoryBytes is the size above which the master compacts that history. Zero selects the default,
	// which a run never reaches.
	HistoryBytes int
	// LeaseHolders is the number of clients that keep a lease of the etcd key space alive. It is
	// ignored if Users is nonzero.
	LeaseHolders int
	// LongTTL is the TTL, in seconds, of additional leases that the holders never renew. Zero disables
	// these leases.
	LongTTL int
	// LockContenders is the number of clients that call the Lock service. It is ignored if Users is
	// nonzero.
	LockContenders int
	// Routing determines which requests clients send to any node. See [RoutingMaster].
	Routing string
	// Greedy is the number of clients that send heavy updates without pause, beside two modest clients. It
	// is meant for runs without Ranges and with a fast network, because its checks bound delays.
	Greedy int
	// HeavyWork is the simulated work of a heavy update in MiB, each of which takes 20 ms to apply.
	HeavyWork int
	// KnownCost prices a heavy update like a large request instead of a scan.
	KnownCost bool
	// Deadline is the timeout of the greedy and modest clients in milliseconds, or 0 for none.
	Deadline int
	// SlowApply is the percentage by which the last node takes longer to apply a heavy update.
	SlowApply int

	// Datacentres is the number of datacentres, to which nodes are assigned round-robin. If it is
	// 0, nodes have no datacentre.
	Datacentres int
	Rule        string       // quorum rule: "majority" or "locality"
	Witnesses   core.SeatSet // nodes that vote but serve no data
	Learners    core.SeatSet // nodes that do not vote until an operator promotes them
	Preferred   core.SeatSet // nodes that are preferred as master
	Masters     core.SeatSet // nodes that may be master, or none to allow all
	Addresses   bool         // whether nodes have addresses, which are stored in the log
	// EtcdFlags starts the nodes with etcd's flags instead of a configuration file. It requires MemberCalls.
	EtcdFlags bool
	// MemberCalls makes the operator change the membership through etcd's API, at any node. It requires Addresses.
	MemberCalls bool
	// StableFor is the time for which a preferred node must have kept up before it takes over, in tenths of a lease
	// period, or 0 for the default.
	StableFor int
	// Alpha is the number of instances that may be in flight, or 0 for the default.
	Alpha int
	// Delta is the number of instances after which a membership change takes effect, or 0 for the
	// default.
	Delta int

	// MaxEntries is the maximum number of entries in a log segment, or 0 for no limit.
	MaxEntries int
	// Cache is the size of the in-memory log cache in bytes. Zero selects the default, which a run
	// never fills.
	Cache int
	// Batch is the approximate maximum size of one log write in bytes. Zero selects the default,
	// which a run never reaches.
	Batch int
	// Flight limits the total size of undecided values in bytes, although a single value may exceed
	// it. Zero selects the default, which a run never reaches.
	Flight int
	// Segment is the maximum size of a log segment in bytes. Zero selects the default, which a run
	// never reaches.
	Segment int
	// Retain is the number of log entries that are kept although checkpoints cover them.
	Retain int
	// RetainBytes is the size of the log that is kept although checkpoints cover it.
	RetainBytes int
	// Scrub is the period of the scrub in tenths of a lease period, or 0 to disable it.
	Scrub int
	// Hold is the time for which a node keeps log entries for a peer that is catching up, in tenths
	// of a lease period. Zero selects the default.
	Hold int
	// Compress enables the compression of older log segments.
	Compress bool
	// Reserve is the number of bytes that the log sets aside for use when the disk is full.
	Reserve int
	// Preallocate is the number of bytes by which a log segment is extended with zeros ahead of
	// writes.
	Preallocate int

	// FreezeEntries is the number of written keys that triggers a checkpoint. Zero selects the
	// default, which a run never reaches.
	FreezeEntries int
	// FreezeBytes is the size of written keys and values that triggers a checkpoint. Zero selects
	// the default.
	FreezeBytes int
	// Period is the time after which pending changes trigger a checkpoint, in tenths of a lease
	// period. Zero selects the default.
	Period int
	// Pages is the size of the store's page cache in bytes.
	Pages int
	// Slice is the approximate number of pages that one step of a checkpoint writes. Zero selects
	// the default, which most checkpoints do not reach.
	Slice int
	// Chunk is the size of a snapshot chunk in bytes, or 0 for the default.
	Chunk int
	// Vacuum is the number of free pages at which the store file is shrunk. Zero selects the
	// default, which a run never reaches.
	Vacuum int

	// DiskCorruption is the probability that a scheduled disk corruption fault is actually
	// injected.
	DiskCorruption int
	// HeaderCorruption is the probability that a disk corruption targets the header of a log file.
	HeaderCorruption int
	// Campaign limits the loss of data. It is "recoverable" if the loss must remain repairable, or
	// "refusal" if it may exceed that limit.
	Campaign string
	// Sectors determines how a power loss tears sectors. It is [SectorsAny], [SectorsPSOW] or
	// [SectorsAtomic].
	Sectors string
	// Images makes a power loss choose uniformly among all possible disk images when few operations
	// are unsynced.
	Images bool

	// AdminRequests is the probability of an admin request in each time slot of half a lease
	// period.
	AdminRequests int

	// Archive is the interval between full backups in tenths of a lease period, or 0 for a cluster
	// without a backup destination. It requires WallClocks, and excludes Diverge.
	Archive int
	// ArchiveRetention is the retention period of the archive in tenths of a lease period.
	ArchiveRetention int
	// ArchiveBytes is the approximate size of a segment of the archive and of a piece of a full
	// backup. Zero selects the defaults, which a run never reaches.
	ArchiveBytes int

	// ArchivePeriod is the time between two segments of the archive in tenths of a lease period, or 0 for 5.
	ArchivePeriod int
	// ArchiveTimeout is the time after which an access to the backup destination counts as hanging, in tenths of a
	// lease period, or 0 for 20.
	ArchiveTimeout int

	// Rare is the set of limits that are tiny, and of rare paths that the nodes take at random during fault injection.
	Rare RareSet

	// NoSpec ignores the check spec-step, to show the damage that a wrong step causes later. No seed sets it.
	NoSpec bool
	// Observable ignores the internal checks and the expectations about performance, so that a run fails only if a
	// client can observe the violation. No seed sets it.
	Observable bool

	// Rates holds the injection probabilities of the fault classes that have no dedicated option.
	// See FaultClass.PPM.
	Rates [faultEnd]int
}

// FaultFree returns options for a three-node cluster in which no faults are injected.
func FaultFree() Options {
	return Options{Nodes: 3, Lease: time.Second, Leases: 6, Delay: "local", FIFO: true, Far: sameDelay, FarBack: sameDelay, LoseKind: noKind,
		Sync: "fast", Power: 500_000, Lost: 500_000,
		Clients: 2, Ops: 20, Keys: 4, Ranges: true, Think: "spread", Routing: RoutingMaster, Rule: "majority", Campaign: campaignRecoverable, Sectors: SectorsAny, MaxEntries: 64, Retain: 1 << 30, Pages: 1 << 20}
}

// field describes how one option is formatted, parsed and validated.
type field struct {
	Name   string
	Values string // the valid values, for the reference
	Print  func(*Options) string
	Parse  func(*Options, string) error
}

func intField(name string, lo, hi int, at func(*Options) *int) field {
	return field{Name: name, Values: fmt.Sprintf("%d to %d", lo, hi),
		Print: func(o *Options) string { return strconv.Itoa(*at(o)) },
		Parse: func(o *Options, s string) error {
			n, err := strconv.Atoi(s)
			if err != nil || n < lo || n > hi {
				return fmt.Errorf("sim: option %s=%s: must be a number from %d to %d", name, s, lo, hi)
			}
			*at(o) = n
			return nil
		}}
}

func ppmField(name string, at func(*Options) *int) field {
	f := intField(name, 0, choice.Million, at)
	f.Values = "ppm"
	return f
}

func nameField(name string, allowed []string, at func(*Options) *string) field {
	return field{Name: name, Values: "`" + strings.Join(allowed, "`, `") + "`",
		Print: func(o *Options) string { return *at(o) },
		Parse: func(o *Options, s string) error {
			if !slices.Contains(allowed, s) {
				return fmt.Errorf("sim: option %s=%s: must be one of %s", name, s, strings.Join(allowed, ", "))
			}
			*at(o) = s
			return nil
		}}
}

func boolField(name string, at func(*Options) *bool) field {
	return field{Name: name, Values: "`true`, `false`",
		Print: func(o *Options) string { return strconv.FormatBool(*at(o)) },
		Parse: func(o *Options, s string) (err error) {
			if *at(o), err = strconv.ParseBool(s); err != nil {
				return fmt.Errorf("sim: option %s=%s: must be true or false", name, s)
			}
			return nil
		}}
}

// seatsField returns the field for an option that holds a set of nodes, such as "n0+n3".
func seatsField(name string, at func(*Options) *core.SeatSet) field {
	return field{Name: name, Values: "set of nodes",
		Print: func(o *Options) string { return SeatNames(*at(o)) },
		Parse: func(o *Options, s string) error {
			var all core.SeatSet
			for _, part := range strings.Split(s, "+") {
				seat, err := strconv.Atoi(strings.TrimPrefix(part, "n"))
				if s == "none" {
					break
				}
				if err != nil || seat < 0 || seat >= MaxNodes {
					return fmt.Errorf("sim: option %s=%s: must be none, or node names from n0 to n%d joined by +", name, s, MaxNodes-1)
				}
				all = all.With(core.Seat(seat))
			}
			*at(o) = all
			return nil
		}}
}

// SeatNames formats a set of nodes, for example as "n0+n3". It returns "none" for the empty set.
func SeatNames(set core.SeatSet) string {
	var names []string
	for s := range core.Seat(MaxNodes) {
		if set.Has(s) {
			names = append(names, NodeName(s))
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, "+")
}

// Fields lists all options in the order in which they are printed.
var Fields = append([]field{
	intField("nodes", 1, MaxNodes, func(o *Options) *int { return &o.Nodes }),
	{Name: "lease", Values: "100ms to 1h",
		Print: func(o *Options) string { return o.Lease.String() },
		Parse: func(o *Options, s string) error {
			d, err := time.ParseDuration(s)
			if err != nil || d < 100*time.Millisecond || d > time.Hour {
				return fmt.Errorf("sim: option lease=%s: must be a duration from 100ms to 1h", s)
			}
			o.Lease = d
			return nil
		}},
	intField("leases", 1, 1000, func(o *Options) *int { return &o.Leases }),
	intField("disk-timeout", 0, 100, func(o *Options) *int { return &o.DiskTimeout }),
	nameField("delay", choice.MessageDelayNames, func(o *Options) *string { return &o.Delay }),
	ppmField("lose", func(o *Options) *int { return &o.Lose }),
	ppmField("duplicate", func(o *Options) *int { return &o.Duplicate }),
	boolField("fifo", func(o *Options) *bool { return &o.FIFO }),
	intField("sites", 0, MaxNodes, func(o *Options) *int { return &o.Sites }),
	nameField("far", farDelayNames, func(o *Options) *string { return &o.Far }),
	nameField("far-back", farDelayNames, func(o *Options) *string { return &o.FarBack }),
	boolField("share", func(o *Options) *bool { return &o.ShareFrames }),
	ppmField("burst", func(o *Options) *int { return &o.Burst }),
	nameField("lose-kind", loseKinds, func(o *Options) *string { return &o.LoseKind }),
	ppmField("lose-those", func(o *Options) *int { return &o.LoseKindRate }),
	intField("bandwidth", 0, 1<<30, func(o *Options) *int { return &o.Bandwidth }),
	intField("queue", 0, 1<<30, func(o *Options) *int { return &o.Queue }),
	ppmField("reset", func(o *Options) *int { return &o.Reset }),
	ppmField("corrupt", func(o *Options) *int { return &o.Corrupt }),
	ppmField("replay", func(o *Options) *int { return &o.Replay }),
	ppmField("echo", func(o *Options) *int { return &o.LeaseReplay }),
	ppmField("haunt", func(o *Options) *int { return &o.StaleResponse }),
	nameField("sync", choice.SyncTimeNames, func(o *Options) *string { return &o.Sync }),
	ppmField("stall", func(o *Options) *int { return &o.Stall }),
	ppmField("crawl", func(o *Options) *int { return &o.SlowJob }),
	ppmField("fault", func(o *Options) *int { return &o.Fault }),
	{Name: "faults", Values: "set of [fault classes](#fault-classes)",
		Print: func(o *Options) string { return o.Faults.String() },
		Parse: parseFaults},
	boolField("aim", func(o *Options) *bool { return &o.Aim }),
	ppmField("job-crash", func(o *Options) *int { return &o.JobCrash }),
	ppmField("open-crash", func(o *Options) *int { return &o.OpenCrash }),
	ppmField("power", func(o *Options) *int { return &o.Power }),
	ppmField("lost", func(o *Options) *int { return &o.Lost }),
	ppmField("torn", func(o *Options) *int { return &o.Torn }),
	ppmField("eaten", func(o *Options) *int { return &o.WritebackError }),
	ppmField("evict", func(o *Options) *int { return &o.Evict }),
	boolField("freed", func(o *Options) *bool { return &o.ExposeFreed }),
	ppmField("cut-write", func(o *Options) *int { return &o.PartialWrite }),
	ppmField("misread", func(o *Options) *int { return &o.Misread }),
	ppmField("older", func(o *Options) *int { return &o.OldVersion }),
	boolField("hold-version", func(o *Options) *bool { return &o.HoldVersion }),
	intField("rate", 0, MaxClockError, func(o *Options) *int { return &o.ClockError }),
	boolField("wall-clocks", func(o *Options) *bool { return &o.WallClocks }),
	boolField("drift", func(o *Options) *bool { return &o.Drift }),
	boolField("lease-reads", func(o *Options) *bool { return &o.LeaseReads }),
	boolField("adverse", func(o *Options) *bool { return &o.AdverseClocks }),
	boolField("uneven", func(o *Options) *bool { return &o.UnevenLeases }),
	ppmField("turn-pause", func(o *Options) *int { return &o.LoopPause }),
	ppmField("read-pause", func(o *Options) *int { return &o.ReadPause }),
	ppmField("read-alone", func(o *Options) *int { return &o.ReadAlone }),
	boolField("wide", func(o *Options) *bool { return &o.Wide }),
	ppmField("weak", func(o *Options) *int { return &o.Weak }),
	ppmField("repeat", func(o *Options) *int { return &o.Retry }),
	ppmField("alike", func(o *Options) *int { return &o.LockOps }),
	ppmField("mixed", func(o *Options) *int { return &o.Mixed }),
	ppmField("users", func(o *Options) *int { return &o.Users }),
	ppmField("read-hold", func(o *Options) *int { return &o.ReadHold }),
	boolField("leave-out", func(o *Options) *bool { return &o.LeaveOut }),
	ppmField("lose-site", func(o *Options) *int { return &o.LoseSite }),
	ppmField("astray", func(o *Options) *int { return &o.Diverge }),
	intField("truce", 0, 1000, func(o *Options) *int { return &o.QuietInterval }),
	intField("clients", 0, 64, func(o *Options) *int { return &o.Clients }),
	intField("ops", 0, 100_000, func(o *Options) *int { return &o.Ops }),
	intField("keys", 1, 1000, func(o *Options) *int { return &o.Keys }),
	boolField("ranges", func(o *Options) *bool { return &o.Ranges }),
	boolField("long", func(o *Options) *bool { return &o.LongKeys }),
	boolField("sized", func(o *Options) *bool { return &o.EdgeSizes }),
	boolField("odd", func(o *Options) *bool { return &o.BinaryKeys }),
	intField("pipeline", 0, 256, func(o *Options) *int { return &o.Pipeline }),
	intField("room", 0, 1_000_000, func(o *Options) *int { return &o.MaxPending }),
	nameField("think", choice.ThinkTimeNames, func(o *Options) *string { return &o.Think }),
	ppmField("client-lose", func(o *Options) *int { return &o.ClientLose }),
	intField("bulk", 0, 10_000, func(o *Options) *int { return &o.Bulk }),
	intField("revisions", 0, 16, func(o *Options) *int { return &o.MVCCClients }),
	intField("revision-keys", 0, 1000, func(o *Options) *int { return &o.MVCCKeys }),
	intField("history-age", 0, 100_000, func(o *Options) *int { return &o.HistoryAge }),
	intField("history-bytes", 0, 1<<30, func(o *Options) *int { return &o.HistoryBytes }),
	intField("lease-holders", 0, 16, func(o *Options) *int { return &o.LeaseHolders }),
	intField("long-ttl", 0, 1000, func(o *Options) *int { return &o.LongTTL }),
	intField("lock-contenders", 0, 16, func(o *Options) *int { return &o.LockContenders }),
	nameField("routing", routings, func(o *Options) *string { return &o.Routing }),
	intField("greedy", 0, 24, func(o *Options) *int { return &o.Greedy }),
	intField("heavy-work", 0, 1024, func(o *Options) *int { return &o.HeavyWork }),
	boolField("known-cost", func(o *Options) *bool { return &o.KnownCost }),
	intField("deadline", 0, 100_000, func(o *Options) *int { return &o.Deadline }),
	intField("slow-apply", 0, 1000, func(o *Options) *int { return &o.SlowApply }),
	intField("datacentres", 0, 3, func(o *Options) *int { return &o.Datacentres }),
	nameField("rule", []string{core.RuleMajority.String(), core.RuleLocality.String()}, func(o *Options) *string { return &o.Rule }),
	seatsField("witnesses", func(o *Options) *core.SeatSet { return &o.Witnesses }),
	seatsField("learners", func(o *Options) *core.SeatSet { return &o.Learners }),
	seatsField("preferred", func(o *Options) *core.SeatSet { return &o.Preferred }),
	seatsField("masters", func(o *Options) *core.SeatSet { return &o.Masters }),
	boolField("addresses", func(o *Options) *bool { return &o.Addresses }),
	boolField("etcd-flags", func(o *Options) *bool { return &o.EtcdFlags }),
	boolField("member-calls", func(o *Options) *bool { return &o.MemberCalls }),
	intField("alpha", 0, core.DefaultAlpha, func(o *Options) *int { return &o.Alpha }),
	intField("delta", 0, 1000, func(o *Options) *int { return &o.Delta }),
	intField("max-entries", 0, 1_000_000, func(o *Options) *int { return &o.MaxEntries }),
	intField("cache", 0, 1<<30, func(o *Options) *int { return &o.Cache }),
	intField("batch", 0, 1<<30, func(o *Options) *int { return &o.Batch }),
	intField("flight", 0, core.MaxFlightBytes, func(o *Options) *int { return &o.Flight }),
	intField("segment", 0, 1<<30, func(o *Options) *int { return &o.Segment }),
	intField("retain", 0, 1<<30, func(o *Options) *int { return &o.Retain }),
	intField("scrub", 0, 100_000, func(o *Options) *int { return &o.Scrub }),
	intField("hold", 0, 100_000, func(o *Options) *int { return &o.Hold }),
	boolField("compress", func(o *Options) *bool { return &o.Compress }),
	intField("reserve", 0, 1<<30, func(o *Options) *int { return &o.Reserve }),
	intField("preallot", 0, 1<<30, func(o *Options) *int { return &o.Preallocate }),
	intField("freeze-entries", 0, 1<<30, func(o *Options) *int { return &o.FreezeEntries }),
	intField("freeze-bytes", 0, 1<<30, func(o *Options) *int { return &o.FreezeBytes }),
	intField("period", 0, 100_000, func(o *Options) *int { return &o.Period }),
	intField("pages", 1<<12, 1<<30, func(o *Options) *int { return &o.Pages }),
	intField("slice", 0, 1<<20, func(o *Options) *int { return &o.Slice }),
	intField("chunk", 0, 1<<30, func(o *Options) *int { return &o.Chunk }),
	intField("vacuum", 0, 1<<20, func(o *Options) *int { return &o.Vacuum }),
	ppmField("rot", func(o *Options) *int { return &o.DiskCorruption }),
	ppmField("heads", func(o *Options) *int { return &o.HeaderCorruption }),
	nameField("campaign", Campaigns, func(o *Options) *string { return &o.Campaign }),
	nameField("sectors", sectorRules, func(o *Options) *string { return &o.Sectors }),
	boolField("images", func(o *Options) *bool { return &o.Images }),
	ppmField("orders", func(o *Options) *int { return &o.AdminRequests }),
	intField("archive", 0, 1<<30, func(o *Options) *int { return &o.Archive }),
	intField("archive-retention", 0, 1<<30, func(o *Options) *int { return &o.ArchiveRetention }),
	intField("archive-bytes", 0, 1<<30, func(o *Options) *int { return &o.ArchiveBytes }),
	intField("archive-period", 0, 10, func(o *Options) *int { return &o.ArchivePeriod }),
	intField("archive-timeout", 0, 100, func(o *Options) *int { return &o.ArchiveTimeout }),
	intField("retain-bytes", 0, 1<<30, func(o *Options) *int { return &o.RetainBytes }),
	intField("value-limit", 0, 1<<20, func(o *Options) *int { return &o.ValueLimit }),
	intField("size-limit", 0, 1<<30, func(o *Options) *int { return &o.SizeLimit }),
	intField("stable-for", 0, 20, func(o *Options) *int { return &o.StableFor }),
	{Name: "rare", Values: "set of [rare sites](#rare-sites)",
		Print: func(o *Options) string { return o.Rare.String() },
		Parse: func(o *Options, s string) (err error) {
			o.Rare, err = ParseRare(s, rare.FirstOfPorts)
			return err
		}},
	boolField("no-spec", func(o *Options) *bool { return &o.NoSpec }),
	boolField("observable", func(o *Options) *bool { return &o.Observable }),
}, rateFields()...)

// rateFields returns one option for each fault class that is configured through Options.Rates.
func rateFields() []field {
	var all []field
	for f := range faultEnd {
		if f.Class().PPM != nil {
			all = append(all, ppmField(f.String(), func(o *Options) *int { return &o.Rates[f] }))
		}
	}
	return all
}

func parseFaults(o *Options, s string) error {
	o.Faults = 0
	if s == "none" {
		return nil
	}
next:
	for _, name := range strings.Split(s, "+") {
		for f := range SlotFaults {
			if f.String() == name {
				o.Faults = o.Faults.With(f)
				continue next
			}
		}
		return fmt.Errorf("sim: option faults: %q is not one of %s", name, FaultSet(1<<SlotFaults-1).String())
	}
	return nil
}

// String formats all options as comma-separated name=value pairs, which [ParseOptions] accepts.
func (o Options) String() string {
	parts := make([]string, len(Fields))
	for i, f := range Fields {
		parts[i] = f.Name + "=" + f.Print(&o)
	}
	return strings.Join(parts, ",")
}

// Diff is like String, but includes only the options that differ from base.
func (o Options) Diff(base Options) string {
	var parts []string
	for _, f := range Fields {
		if value := f.Print(&o); value != f.Print(&base) {
			parts = append(parts, f.Name+"="+value)
		}
	}
	return strings.Join(parts, ",")
}

// ParseOptions parses comma-separated name=value pairs and returns base with these options changed.
// It returns an error for an unknown name or an invalid value.
func ParseOptions(base Options, text string) (Options, error) {
next:
	for _, part := range strings.Split(text, ",") {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		name, value, _ := strings.Cut(part, "=")
		for _, f := range Fields {
			if f.Name == name {
				if err := f.Parse(&base, value); err != nil {
					return Options{}, err
				}
				continue next
			}
		}
		return Options{}, unknownOption(name)
	}
	return base, nil
}

// unknownOption returns the error for an unknown option name. It suggests the options whose names
// contain that name.
func unknownOption(name string) error {
	var similar []string
	for _, f := range Fields {
		if len(name) >= 3 && strings.Contains(f.Name, name) {
			similar = append(similar, f.Name)
		}
	}
	hint := ""
	if similar != nil {
		hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(similar, " or "))
	}
	return fmt.Errorf("sim: unknown option %q%s: all options are listed in docs/reference/simulator-options.md", name, hint)
}
