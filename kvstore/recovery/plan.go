package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
)

// Options specifies the input of Examine.
type Options struct {
	ClusterID string
	// Sources lists the files to read. Execute replaces the files of the first source, which need
	// not exist. The other sources are never modified.
	Sources []Source
	// Survivor is the node that becomes the only voter. Its ID and Incarnation are ignored.
	Survivor core.Member
	// Rule is the quorum rule to use if no log records it.
	Rule core.Rule
	// Store configures the state machine, in particular its user functions. Disk and Path are
	// ignored.
	Store kvstore.Options

	Skip           []Span // instances whose entries are voided
	DropUnreadable bool   // whether to continue without the keys that no store can read
	Clone          bool   // whether the new cluster is independent of the old one
	Alone          bool   // whether the survivor serves without waiting for other voters (see core.Recovery)
	// Voters, if not empty, replaces the members of the old cluster. A clone takes them from its configuration.
	Voters []core.Member
	// HeldVersion keeps the new cluster at an older protocol version (see core.Recovery).
	HeldVersion byte
}

// Source locates the files of one node, which must not be running.
type Source struct {
	Label string // identifies the source in reports, for example by its directory
	// Files.Stores lists the store file first, followed by any copies of it.
	Files replica.Files
}

// Span is the range of instances from From to Through, inclusive.
type Span struct{ From, Through core.Instance }

// String formats the span as "7" or "7-9".
func (s Span) String() string {
	if s.From == s.Through {
		return fmt.Sprint(s.From)
	}
	return fmt.Sprintf("%d-%d", s.From, s.Through)
}

// withInstance adds i to spans, all of which must end below i.
func withInstance(spans []Span, i core.Instance) []Span {
	if n := len(spans); n > 0 && spans[n-1].Through+1 == i {
		spans[n-1].Through = i
		return spans
	}
	return append(spans, Span{i, i})
}

// Plan describes what a recovery keeps and what it gives up. It holds the sources open, so the
// caller must close it. It is not safe for concurrent use.
type Plan struct {
	Cluster  core.Incarnation // incarnation of the old cluster, or zero if no file records it
	Rule     core.Rule
	Findings []Finding // one for each source

	// Base is the instance of the checkpoint from which the state is rebuilt. Merged is true if no
	// single store can provide it.
	Base   core.Instance
	Merged bool
	// Chosen is the instance up to which every value is known to be chosen. Through is the last
	// instance that any source has accepted, which becomes the recovery point.
	Chosen, Through core.Instance
	// Undecided describes the readable entries after Chosen, which are kept.
	Undecided []Accepted
	// Unreadable lists the instances whose value is unknown and that Options.Skip does not cover.
	Unreadable []Span
	// Skipped lists the voided instances. SkippedIntact lists those among them that are readable.
	Skipped, SkippedIntact []Span
	// Losses lists the key ranges that are unreadable in every store.
	Losses []kvstore.Loss
	// Members lists the voters and learners of the old cluster, sorted by name. It includes the nodes
	// on both sides of a change that may not have completed.
	Members []core.Member

	opts    Options
	sources []*source
	genesis *core.Genesis
	setting []byte // the newest encoded core.Setting that is known to be chosen
	// indexedAbove is the instance above which the entries of the logs are indexed.
	indexedAbove core.Instance
	tail         []core.Value // values of the instances after Chosen, as they are applied
	baseBytes    int64
	stores       []*kvstore.Store // stores at Base, or none if the base is the empty state
}

// Finding summarizes the log and the store of one source.
type Finding struct {
	Label string
	Node  string // name of the node that wrote the log, or empty if there is no log
	// Commit is the log's commit index and Last is its last accepted instance.
	Commit, Last core.Instance
	Promised     core.Ballot
	Checkpoint   core.Instance // instance of the store's newest checkpoint, or 0 if there is none
	LogProblem   string        // why the log is unusable, or empty if it is usable
	StoreProblem string        // why the store is unusable, or empty if it is usable
	// Obsolete is true if the node has learned that a recovered cluster has replaced its own, or that a second
	// branch exists. Conflict is true in the latter case, and Yielded if the node has stopped so that the other
	// branch can continue.
	Obsolete, Conflict, Yielded bool
	// Gaps describes the parts of the log whose contents are unknown.
	Gaps []string
}

// Accepted describes a value that was accepted but is not known to be chosen.
type Accepted struct {
	Instance core.Instance
	Ballot   core.Ballot
	Updates  int      // number of client updates, or 0 for a control entry or a fenced batch
	Nodes    []string // nodes that accepted the value in Ballot
}

// Errors that callers can test for with errors.Is.
var (
	// ErrConflict means that the sources do not belong to one branch.
	ErrConflict = errors.New("the files belong to different histories")
	// ErrConsent means that data would be lost which the options do not give up.
	ErrConsent = errors.New("some data cannot be recovered")
)

// Examine reads the sources without modifying them and plans a recovery. Damage is described in the
// Plan. Examine returns an error if there is nothing to recover, if the sources conflict, or if
// Options.Skip lists an instance that is not replayed.
//
// The caller must have called Resume and replica.CompleteSetAside for the first source. It must hold
// the lock on that log directory until it has closed the Plan.
func Examine(o Options) (*Plan, error) {
	p := &Plan{opts: o}
	for _, step := range []func() error{p.openSources, p.identify, p.compareBranches, p.chooseBase, p.chooseEntries} {
		if err := step(); err != nil {
			p.Close()
			return nil, err
		}
	}
	p.listMembers()
	return p, nil
}

// Close closes all files.
func (p *Plan) Close() {
	p.closeStores()
	for _, s := range p.sources {
		s.close()
	}
}

func (p *Plan) closeStores() {
	for _, s := range p.stores {
		_ = s.Close() // the file was only read
	}
	p.stores = nil
}

// Consented returns an error that wraps ErrConsent if the options do not give up all data that is
// unreadable.
func (p *Plan) Consented() error {
	var lost []string
	for _, s := range p.Unreadable {
		lost = append(lost, "instance "+s.String())
	}
	if len(p.Losses) > 0 && !p.opts.DropUnreadable {
		lost = append(lost, "part of the store")
	}
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("%w: no copy of %s is readable", ErrConsent, strings.Join(lost, ", "))
}

// listMembers sets p.Members.
func (p *Plan) listMembers() {
	for _, m := range slices.Backward(p.memberships()) {
		for _, member := range slices.Concat(m.Voters, m.Learners) {
			if !slices.ContainsFunc(p.Members, func(known core.Member) bool { return known.Name == member.Name }) {
				p.Members = append(p.Members, member)
			}
		}
	}
	slices.SortFunc(p.Members, func(a, b core.Member) int { return strings.Compare(a.Name, b.Name) })
}

// LaterPoint returns the latest point that the old cluster has written to the archive c, if that is after the recovery
// point. c may be nil.
func (p *Plan) LaterPoint(c *archive.Catalog) (later archive.Point, found bool) {
	if c == nil {
		return later, false
	}
	for _, tl := range c.Timelines {
		if writer := tl.Genesis(); writer == nil || writer.Cluster != p.Cluster {
			continue
		}
		for _, r := range tl.Ranges() {
			later = r.To
		}
	}
	return later, later.Instance > p.Through
}
