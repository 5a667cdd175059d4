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
	Serving bool // the node is the master and serves requests
	// Votes is true if the node is a voter that has not lost promises, entries or part of its store.
	Votes bool
	// Majority is the number of voters that make a majority according to the node.
	Majority int
	Applied  core.Instance
}

// ErrRefused is wrapped by the errors of Permit.
var ErrRefused = errors.New("refusing to recover")

// Permit returns an error if the responses show that a recovery is unnecessary or would create a
// second cluster beside one that works. Empty nodes and voters that cannot vote are no obstacle. A
// clone is always permitted.
func (p *Plan) Permit(responses []Response) error {
	if p.opts.Clone {
		return nil
	}
	var voters []string
	majority := 0
	for _, r := range responses {
		own := r.Cluster == p.Cluster.String() || p.Cluster.IsZero()
		switch {
		case r.Cluster == "":
		case r.Serving && p.genesis.Matches(r.Cluster):
			return fmt.Errorf("%w: %s is the master of a working majority (cluster_incarnation %s). Next: start %s, which repairs itself from its peers. If the running nodes must be given up, stop them first",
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
