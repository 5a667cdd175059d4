package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// Response describes a running node at the address of a member.
type Response struct {
	Node string
	// Cluster is the incarnation of the node's cluster in the format of core.Incarnation.String, or
	// empty if the node has not joined one.
	Cluster string
	// Ancestors lists the incarnations of the clusters from which Cluster was recovered.
	Ancestors []string
	Serving   bool // the node is the master and serves requests
	Witness   bool
	// AwaitsVoters is true if the node is the survivor of a new cluster, and waits for other voters to join it.
	AwaitsVoters bool
	// Votes is true if the node is a voter that has not lost promises, entries or part of its store.
	Votes bool
	// Majority is the number of voters that make a majority according to the node.
	Majority int
	Applied  core.Instance
	// Stopped is true if the node has stopped because two branches exist, or because it has created a new cluster and a
	// member of an older cluster has called it. In the first case, Branch summarizes its chosen entries, and Conflicts
	// lists the nodes whose branch it has found to conflict with its own.
	Stopped   bool
	Branch    core.Branch
	Conflicts []string
}

// ErrRefused is wrapped by the errors of Permit.
var ErrRefused = errors.New("refusing to recover")

// Permit returns an error if the responses show that a recovery is unnecessary or would create a
// second cluster beside a working cluster. Empty nodes, stopped nodes and voters that cannot vote are no
// obstacle. The caller must also check Ahead.
//
// For a clone, responses must come from the addresses that the clone will use. It is refused if a
// member of the original is running at one of them.
func (p *Plan) Permit(responses []Response) error {
	if p.opts.Clone {
		return p.permitClone(responses)
	}
	var voters []string
	majority := 0
	for _, r := range responses {
		own := r.Cluster == p.Cluster.String() || p.Cluster.IsZero()
		switch {
		case r.Cluster == "", r.Stopped:
		case r.Applied > 0 && p.Findings[0].Yielded:
			return fmt.Errorf("%w: %s has yielded to another history, and %s is running and may hold acknowledged updates that these files lack. Next: to keep them, run arakoon status. If the running nodes must be given up, stop them first",
				ErrRefused, p.opts.Survivor.Name, r.Node)
		case r.Serving && !own && p.genesis.Matches(r.Cluster):
			return errReplacedIsRunning(p.opts.Survivor.Name, r.Cluster, r.Node)
		case r.Serving && p.genesis.Matches(r.Cluster):
			return fmt.Errorf("%w: %s is the master of a working majority (cluster_incarnation %s). Next: start %s, which repairs itself from its peers or reports why it cannot. If the running nodes must be given up, stop them first",
				ErrRefused, r.Node, r.Cluster, p.opts.Survivor.Name)
		case r.Serving || !own && !p.genesis.Matches(r.Cluster):
			return fmt.Errorf("%w: %s already belongs to a recovered or different cluster (cluster_incarnation %s, and these files have %v). Next: start %s, which joins that cluster or reports why it cannot. If that cluster must be given up, stop its nodes first",
				ErrRefused, r.Node, r.Cluster, p.Cluster, p.opts.Survivor.Name)
		case own && r.Votes && !slices.Contains(voters, r.Node):
			voters = append(voters, r.Node)
			majority = max(majority, r.Majority)
		}
	}
	switch name := p.opts.Survivor.Name; {
	case len(voters) == 0:
		return nil
	case len(voters) >= majority:
		return fmt.Errorf("%w: %s are running and form a majority. Next: run arakoon status to see why they have no master. If they must be given up, stop them first",
			ErrRefused, strings.Join(voters, ", "))
	case len(voters)+1 == majority && !slices.Contains(voters, name) && p.survivorVotes():
		return fmt.Errorf("%w: the files of %s are intact, and it forms a majority with %s. Next: start %[2]s, which loses nothing. If the running nodes must be given up, stop them first",
			ErrRefused, name, strings.Join(voters, ", "))
	}
	return nil
}

func (p *Plan) permitClone(responses []Response) error {
	for _, r := range responses {
		if r.Cluster != "" && (p.Cluster.IsZero() || p.genesis.Matches(r.Cluster) || slices.ContainsFunc(r.Ancestors, p.genesis.Matches)) {
			return fmt.Errorf("%w as a clone: %s of the original cluster (cluster_incarnation %s) is running at an address in the configuration file. %s. If that node is itself a copy, stop it first",
				ErrRefused, r.Node, r.Cluster, CloneAdvice)
		}
	}
	return nil
}

// CloneAdvice is the next step if a clone would share an address with the original cluster.
const CloneAdvice = "Next: run --clone on a copy of the node's directories, with a configuration file that gives every node a new IP address or new ports. " +
	"To replace the original cluster instead, omit --clone"

// Ahead returns the running members that have applied instances beyond the recovery point. A recovery
// would give up those updates although they are within reach, so the caller must not execute it. A member
// with a conflicting branch does not count, because the operator has chosen against that branch.
func (p *Plan) Ahead(responses []Response) (ahead []Response) {
	for _, r := range responses {
		// A node that has lost only its log reports no cluster, but its store still counts.
		own := r.Cluster == "" || r.Cluster == p.Cluster.String() || p.Cluster.IsZero()
		if own && r.Applied > p.Through && !p.opts.Clone && !p.ConflictsWith(r) {
			ahead = append(ahead, r)
		}
	}
	return ahead
}

// ConflictsWith reports whether a running node has stopped with another branch than that of the sources.
func (p *Plan) ConflictsWith(r Response) bool {
	differs := func(s *source) bool {
		_, conflict := s.branch().Conflict(r.Branch)
		return conflict || s.log != nil && slices.Contains(r.Conflicts, s.log.Node)
	}
	return r.Stopped && (r.Cluster != p.Cluster.String() || slices.ContainsFunc(p.sources, differs))
}

// Permit returns an error if the recovered cluster should not be started, because the responses show
// that the cluster that it replaces works again, or that another cluster is running in its place.
func (r *Result) Permit(responses []Response) error {
	g := r.Genesis
	survivor := g.Voters[0].Name
	for _, a := range responses {
		if a.Cluster != "" && !g.Matches(a.Cluster) && !a.Stopped {
			return fmt.Errorf("%w: %s already belongs to a recovered or different cluster (cluster_incarnation %s), and the files of %s would start a second one. "+
				"Next: to keep the running cluster, move the directories of %[4]s to a safe place and start it with empty ones. If that cluster must be given up, stop its nodes first",
				ErrRefused, a.Node, a.Cluster, survivor)
		}
		if nodes := workingMajority(responses, a.Cluster); len(nodes) > 0 {
			return errReplacedIsRunning(survivor, a.Cluster, nodes...)
		}
	}
	return nil
}

// workingMajority returns the master of the given cluster, or else the running voters if they form a
// majority. Otherwise it returns nil.
func workingMajority(responses []Response, cluster string) (voters []string) {
	majority := 0
	for _, a := range responses {
		switch {
		case a.Cluster == "" || a.Cluster != cluster:
		case a.Serving:
			return []string{a.Node}
		case a.Votes && !slices.Contains(voters, a.Node):
			voters = append(voters, a.Node)
			majority = max(majority, a.Majority)
		}
	}
	if len(voters) < majority {
		return nil
	}
	return voters
}

func errReplacedIsRunning(survivor, cluster string, nodes ...string) error {
	return fmt.Errorf("%w: the old cluster has a working majority (cluster_incarnation %s, reported by %s), but an earlier recovery has already replaced the files of %s. "+
		"The recovered cluster lacks its newer updates. Starting %[4]s with these files stops %[4]s, or FENCES that majority if it has no master at that moment. "+
		"Next: to keep the running cluster, move the directories of %[4]s to a safe place and start it with empty ones. If the running nodes must be given up, stop them first",
		ErrRefused, cluster, strings.Join(nodes, ", "), survivor)
}

// Matches reports whether the old cluster or one of its ancestors may have the given incarnation. The
// ancestors are unknown if no log is left.
func (p *Plan) Matches(incarnation string) bool {
	return len(p.genesis.Voters) == 0 || p.genesis.Matches(incarnation)
}

// survivorVotes reports whether the survivor could simply be started and would then vote.
func (p *Plan) survivorVotes() bool {
	s := p.sources[0]
	v := p.memberships()[0].Voter(p.opts.Survivor.Name)
	intact := s.store != nil && s.store.applied == p.Base && !p.Merged && len(p.Skipped) == 0
	return intact && v != nil && p.sourceOf(*v) == s && p.logDoubt(*v) == ""
}

// Voters returns the names of the old cluster's voters, other than the survivor.
func (p *Plan) Voters() (names []string) {
	for _, m := range p.memberships() {
		for _, v := range m.Voters {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == p.opts.Survivor.Name })
}

// OthersFormMajority reports whether the old cluster could continue without the survivor. This is
// assumed if the voters are unknown.
func (p *Plan) OthersFormMajority() bool {
	return slices.ContainsFunc(p.memberships(), func(m core.Membership) bool {
		others := len(m.Voters)
		if m.Voter(p.opts.Survivor.Name) != nil {
			others--
		}
		return len(m.Voters) == 0 || others > len(m.Voters)/2
	})
}
