package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Options shape one run. Together with the seed they determine it completely.
// All probabilities are in parts of a million, all times virtual.
type Options struct {
	Nodes  int           // 1 to 7, voters unless they are learners
	Lease  time.Duration // lease period of every node
	Leases int           // length of the faulty part of the run, in lease periods

	Delay     string // law of message delays
	Lose      int    // per message
	Duplicate int    // per message
	FIFO      bool   // messages of a link don't overtake each other

	Sites         int    // nodes are dealt out to so many, in turn; 0: all are at one
	Far           string // law of message delays from a site to a later one; "same": as within
	FarBack       string // and from a site to an earlier one
	ShareFrames   bool   // messages of one turn to one peer share a frame
	Burst         int    // per message: a bad patch of its link begins, which swallows most
	LoseKind      string // kinds of messages that get lost; "none"
	LoseKindRate  int    // per message of those kinds
	Bandwidth     int    // of a link, bytes per virtual second; 0: no bound
	Queue         int    // bytes that may wait for it
	Reset         int    // per frame: its connection breaks behind it
	Corrupt       int    // per frame: it is damaged on its way
	Replay        int    // per message: it comes again, much later
	LeaseReplay   int    // per message about a lease or its end, eight times: likewise
	StaleResponse int    // per answer to earlier ballots when one begins or is won: it comes again

	Sync    string // law of sync times
	Stall   int    // per job that syncs
	SlowJob int    // per job that applies or reads: it takes long

	Fault          int      // per slot of half a lease period
	Faults         FaultSet // what may fill a slot
	JobCrash       int      // per job that syncs: the node dies inside
	OpenCrash      int      // per start: the node dies inside
	Power          int      // per death that may be either: it is a power loss
	Lost           int      // per pending operation of a power loss: it is lost
	Torn           int      // per lost operation: it is torn instead
	WritebackError int      // per crash: the system fails to write back what the process left, and tells nobody
	Evict          int      // probability that the page cache drops dirty pages after a failed write-back
	ExposeFreed    bool     // files that grow may show bytes of removed ones after a power loss
	PartialWrite   int      // per death inside an operation: if it is a write, its beginning is there
	Misread        int      // per job: one of its reads gives other bytes, once

	OldVersion int // per start: the process is of the build before, which speaks one version less

	ClockError    int  // clocks err by up to this; 19,600 is what the margin of two drift bounds of 2 % stands
	Drift         bool // clocks may err by more than the declared bound: overlapping leases are counted, and reads may be stale
	AdverseClocks bool // the master gets the slowest clock, the others the fastest
	UnevenLeases  bool // nodes have different lease periods in their files
	LoopPause     int  // per turn: the process stops right after it
	ReadPause     int  // per read at a node that serves
	ReadAlone     int  // per such stop: only the reader stops, and the rest of its process goes on
	ReadHold      int  // per read: its reader is slow, and keeps the view meanwhile

	LeaveOut      bool // a minority never comes back: down or cut off for good
	Diverge       int  // per slot: a store executes an update wrongly
	LoseSite      int  // when all faults end: a whole datacentre never comes back, and is waived
	QuietInterval int  // lease periods from one quiet period to the next, in which all must recover; 0: none

	Clients     int // concurrent clients, each with one operation under way
	Ops         int // operations per client
	Keys        int // distinct keys, skewed: low ones are hot
	Ranges      bool
	LongKeys    bool   // keys are long, and begin alike
	EdgeSizes   bool   // many values are as long as something in a page or in memory, or a byte more or less
	BinaryKeys  bool   // keys are the beginning of others, and hold any byte
	Pipeline    int    // requests of a client that may be under way on one connection; up to 1: it waits for each
	MaxPending  int    // updates that may wait in a process, and reads; 0: the defaults, more than ever wait
	Think       string // law of the pause between a client's operations
	ClientLose  int    // per request, and per answer
	Wide        bool   // operations of all kinds, values from nothing to more than a page
	Weak        int    // per query: it is content with an older state, and asks any node
	Retry       int    // per update of unknown outcome: its client repeats it
	LockOps     int    // per operation: it takes a lock or gives it back, in the same bytes as everybody's
	Mixed       int    // per operation: it is a sequence of any steps
	Users       int    // per operation: it changes or lists users; 0: no client has an identity
	Bulk        int    // distinct keys of a load beside the clients that nobody reads; 0: none
	MVCCClients int    // so many clients of each kind for the revised key space; not with Users

	Datacentres int          // nodes are dealt out to so many, in turn; 0: none is named
	Rule        string       // "majority" or "locality"
	Witnesses   core.SeatSet // vote, but serve no data
	Learners    core.SeatSet // have no vote until an operator gives them one
	Preferred   core.SeatSet // lead whenever they can
	Masters     core.SeatSet // the only ones that may lead; none: any
	Addresses   bool         // nodes have addresses, which the log keeps
	Delta       int          // instances from a change of voters to its boundary; 0: the default

	MaxEntries  int // of a log segment; 0: no rule
	Cache       int // bytes of log kept in memory; 0: the default, more than a run writes
	Batch       int // bytes of log written at a time, about; 0: the default, more than ever waits
	Flight      int // bytes of undecided values, unless there is one only; 0: the default, more than clients send
	Segment     int // bytes of a log segment; 0: the default, more than a run writes
	Retain      int // entries of the log that stay below the checkpoints
	Hold        int // how long a peer that was fed holds the log, in tenths of a lease; 0: the default
	Compress    bool
	Reserve     int // bytes of log reserved for a full disk
	Preallocate int // bytes of zeros that are written ahead of the log at a time

	FreezeEntries int // keys written until the next freeze point; 0: the default, more than a run writes
	FreezeBytes   int // or keys and values, bytes; 0: the default
	Period        int // or time with changes, in tenths of a lease; 0: the default
	Pages         int // page cache, bytes
	Slice         int // pages that a slice of a checkpoint writes, about; 0: the default, more than most checkpoints have
	Chunk         int // of a snapshot, bytes; 0: the default
	Skip          int // bytes of replay from which on a snapshot may take their place; 0: the default, more than a run writes
	Vacuum        int // free pages from which on a store's file is made smaller; 0: the default, more than a run frees

	DiskCorruption   int    // per slot of a class that loses durable bytes: it does
	HeaderCorruption int    // per such loss: it is in what a file of the log begins with
	Campaign         string // "recoverable" or "refusal": how much of that
	Sectors          string // what power losses tear: "any" bytes of a sector, "psow": of what is written, "atomic": nothing
	Images           bool   // a power loss leaves one of all its legal images, if they are few

	AdminRequests int // per slot of half a lease period: an operator's order

	Rates [faultEnd]int // of classes of faults that have no other option (see FaultClass.PPM)
}

// Calm returns options without any fault.
func FaultFree() Options {
	return Options{Nodes: 3, Lease: time.Second, Leases: 6, Delay: "local", FIFO: true, Far: sameDelay, FarBack: sameDelay, LoseKind: noKind,
		Sync: "fast", Power: 500_000, Lost: 500_000,
		Clients: 2, Ops: 20, Keys: 4, Ranges: true, Think: "spread", Rule: "majority", Campaign: campaignRecoverable, Sectors: SectorsAny, MaxEntries: 64, Retain: 1 << 30, Pages: 1 << 20}
}

// field makes one option printable, parsable and checkable.
type field struct {
	Name  string
	Print func(*Options) string
	Parse func(*Options, string) error
}

func intField(name string, lo, hi int, at func(*Options) *int) field {
	return field{Name: name,
		Print: func(o *Options) string { return strconv.Itoa(*at(o)) },
		Parse: func(o *Options, s string) error {
			n, err := strconv.Atoi(s)
			if err != nil || n < lo || n > hi {
				return fmt.Errorf("sim: option %s=%s: a number from %d to %d is wanted", name, s, lo, hi)
			}
			*at(o) = n
			return nil
		}}
}

func ppmField(name string, at func(*Options) *int) field {
	return intField(name, 0, choice.Million, at)
}

func nameField(name string, allowed []string, at func(*Options) *string) field {
	return field{Name: name,
		Print: func(o *Options) string { return *at(o) },
		Parse: func(o *Options, s string) error {
			if !slices.Contains(allowed, s) {
				return fmt.Errorf("sim: option %s=%s: one of %s is wanted", name, s, strings.Join(allowed, ", "))
			}
			*at(o) = s
			return nil
		}}
}

func boolField(name string, at func(*Options) *bool) field {
	return field{Name: name,
		Print: func(o *Options) string { return strconv.FormatBool(*at(o)) },
		Parse: func(o *Options, s string) (err error) {
			if *at(o), err = strconv.ParseBool(s); err != nil {
				return fmt.Errorf("sim: option %s=%s: true or false is wanted", name, s)
			}
			return nil
		}}
}

// seatsField is a set of nodes, "n0+n3".
func seatsField(name string, at func(*Options) *core.SeatSet) field {
	return field{Name: name,
		Print: func(o *Options) string { return SeatNames(*at(o)) },
		Parse: func(o *Options, s string) error {
			var all core.SeatSet
			for _, part := range strings.Split(s, "+") {
				seat, err := strconv.Atoi(strings.TrimPrefix(part, "n"))
				if s == "none" {
					break
				}
				if err != nil || seat < 0 || seat >= MaxNodes {
					return fmt.Errorf("sim: option %s=%s: none, or n0 to n%d joined by + is wanted", name, s, MaxNodes-1)
				}
				all = all.With(core.Seat(seat))
			}
			*at(o) = all
			return nil
		}}
}

// SeatNames prints a set of nodes, "n0+n3".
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

// Fields are all options, in the order in which they are printed.
var Fields = append([]field{
	intField("nodes", 1, MaxNodes, func(o *Options) *int { return &o.Nodes }),
	{Name: "lease",
		Print: func(o *Options) string { return o.Lease.String() },
		Parse: func(o *Options, s string) error {
			d, err := time.ParseDuration(s)
			if err != nil || d < 100*time.Millisecond || d > time.Hour {
				return fmt.Errorf("sim: option lease=%s: a duration from 100ms to 1h is wanted", s)
			}
			o.Lease = d
			return nil
		}},
	intField("leases", 1, 1000, func(o *Options) *int { return &o.Leases }),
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
	{Name: "faults",
		Print: func(o *Options) string { return o.Faults.String() },
		Parse: parseFaults},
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
	intField("rate", 0, 200_000, func(o *Options) *int { return &o.ClockError }),
	boolField("drift", func(o *Options) *bool { return &o.Drift }),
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
	intField("datacentres", 0, 3, func(o *Options) *int { return &o.Datacentres }),
	nameField("rule", []string{core.RuleMajority.String(), core.RuleLocality.String()}, func(o *Options) *string { return &o.Rule }),
	seatsField("witnesses", func(o *Options) *core.SeatSet { return &o.Witnesses }),
	seatsField("learners", func(o *Options) *core.SeatSet { return &o.Learners }),
	seatsField("preferred", func(o *Options) *core.SeatSet { return &o.Preferred }),
	seatsField("masters", func(o *Options) *core.SeatSet { return &o.Masters }),
	boolField("addresses", func(o *Options) *bool { return &o.Addresses }),
	intField("delta", 0, 1000, func(o *Options) *int { return &o.Delta }),
	intField("max-entries", 0, 1_000_000, func(o *Options) *int { return &o.MaxEntries }),
	intField("cache", 0, 1<<30, func(o *Options) *int { return &o.Cache }),
	intField("batch", 0, 1<<30, func(o *Options) *int { return &o.Batch }),
	intField("flight", 0, core.MaxFlightBytes, func(o *Options) *int { return &o.Flight }),
	intField("segment", 0, 1<<30, func(o *Options) *int { return &o.Segment }),
	intField("retain", 0, 1<<30, func(o *Options) *int { return &o.Retain }),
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
	intField("skip", 0, 1<<30, func(o *Options) *int { return &o.Skip }),
	intField("vacuum", 0, 1<<20, func(o *Options) *int { return &o.Vacuum }),
	ppmField("rot", func(o *Options) *int { return &o.DiskCorruption }),
	ppmField("heads", func(o *Options) *int { return &o.HeaderCorruption }),
	nameField("campaign", Campaigns, func(o *Options) *string { return &o.Campaign }),
	nameField("sectors", sectorRules, func(o *Options) *string { return &o.Sectors }),
	boolField("images", func(o *Options) *bool { return &o.Images }),
	ppmField("orders", func(o *Options) *int { return &o.AdminRequests }),
}, rateFields()...)

// rateFields are the options of classes of faults that have nothing but a rate.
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
		return fmt.Errorf("sim: option faults: %q is none of %s", name, (FaultSet(1<<SlotFaults) - 1).String())
	}
	return nil
}

// String prints all options as "name=value,…", which ParseOptions reads.
func (o Options) String() string {
	parts := make([]string, len(Fields))
	for i, f := range Fields {
		parts[i] = f.Name + "=" + f.Print(&o)
	}
	return strings.Join(parts, ",")
}

// Beside prints the options that differ from those of base, for ParseOptions with it.
func (o Options) Diff(base Options) string {
	var parts []string
	for _, f := range Fields {
		if value := f.Print(&o); value != f.Print(&base) {
			parts = append(parts, f.Name+"="+value)
		}
	}
	return strings.Join(parts, ",")
}

// ParseOptions changes base by "name=value,…" and returns the result.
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
		return Options{}, fmt.Errorf("sim: no option is named %q", name)
	}
	return base, nil
}
