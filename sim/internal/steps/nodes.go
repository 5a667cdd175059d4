package steps

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// A selector refers to a set of nodes. Each of its terms is a node, a role or a name.
type selector struct {
	terms, except []string
	either        bool // one of the nodes suffices, because of "or" or "any node"
}

const (
	theMaster = "the master"
	aFollower = "a follower"
	allNodes  = "all nodes"
	anyNode   = "any node"
	theSender = "the sender" // a name that each trigger on a message defines
)

var (
	roles     = []string{theMaster, aFollower, allNodes, anyNode}
	nodeName  = regexp.MustCompile(`^n[0-9]+$`)
	theLeader = regexp.MustCompile(`\bthe leader\b`)
	separator = regexp.MustCompile(`,? and | or |, ?`)
)

func (p *parser) selector(text string) (selector, error) {
	text = theLeader.ReplaceAllString(text, theMaster)
	included, excluded, hasExcept := strings.Cut(text, " except ")
	s := selector{terms: separator.Split(included, -1)}
	s.either = strings.Contains(included, " or ") || slices.Contains(s.terms, anyNode)
	if hasExcept {
		s.except = separator.Split(excluded, -1)
	}
	known := slices.Concat([]string{"n0"}, roles, p.names)
	for _, term := range slices.Concat(s.terms, s.except) {
		if term == theSender && !slices.Contains(known, term) {
			return s, errors.New(`"the sender" needs a trigger such as "when any node has sent a Promise:"`)
		}
		if !nodeName.MatchString(term) && !slices.Contains(known, term) {
			return s, fmt.Errorf(`unknown node %q: did you mean %q? "let NAME be NODES" defines a name`,
				term, Closest(term, known))
		}
	}
	return s, nil
}

// operands holds the arguments of a phrase, with the nodes that its first and second NODES refer to.
type operands struct {
	arguments
	nodes, others core.SeatSet
	negated       bool // the phrase is the negative form of a condition
}

// resolve determines the nodes that the arguments refer to at this moment.
func (r *Run) resolve(args arguments) (operands, error) {
	var sets [2]core.SeatSet
	for k, s := range args.selectors {
		excluded, err := r.union(s.except, 0)
		if err != nil {
			return operands{}, err
		}
		included, err := r.union(s.terms, excluded|sets[0])
		if err != nil {
			return operands{}, err
		}
		sets[k] = included &^ excluded
		if sets[k] == 0 {
			return operands{}, errors.New(`"except" leaves no node`)
		}
	}
	return operands{arguments: args, nodes: sets[0], others: sets[1]}, nil
}

// union returns the nodes of all terms. Each "a follower" adds another node, which is not in taken.
func (r *Run) union(terms []string, taken core.SeatSet) (set core.SeatSet, err error) {
	followers := 0
	for _, term := range terms {
		if term == aFollower {
			followers++
			continue
		}
		nodes, err := r.lookUp(term)
		if err != nil {
			return 0, err
		}
		set |= nodes
	}
	for range followers {
		free := r.each(r.stage.Voters() &^ (set | taken))
		k := slices.IndexFunc(free, func(n *cluster.Node) bool { return n.Up && !n.IsMaster })
		if k < 0 {
			return 0, errors.New("too few followers are running")
		}
		set |= free[k].Self()
	}
	return set, nil
}

var errNoNode = errors.New("there is no node")

var errNoMaster = errors.New(`there is no master at that time. The prefix "when there is a master:" waits for one`)

func (r *Run) lookUp(term string) (core.SeatSet, error) {
	switch {
	case term == allNodes || term == anyNode:
		return r.switchedOn(), nil
	case term == theMaster && r.stage.Serving() == nil:
		return 0, errNoMaster
	case term == theMaster:
		return r.stage.Serving().Self(), nil
	case r.names[term] != 0:
		return r.names[term], nil
	case nodeName.MatchString(term):
		return 0, fmt.Errorf("%w %s: the nodes are n0 to n%d. The options nodes and learners provide spare nodes",
			errNoNode, term, len(r.stage.Nodes)-1)
	default:
		return 0, fmt.Errorf("the step that defines %q has not run yet", term)
	}
}

// switchedOn returns all nodes except those that have been switched off after their removal.
func (r *Run) switchedOn() (set core.SeatSet) {
	for _, n := range r.stage.Nodes {
		if !n.Off {
			set |= n.Self()
		}
	}
	return set
}

// each returns the nodes of a set in index order.
func (r *Run) each(set core.SeatSet) []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(r.stage.Nodes), func(n *cluster.Node) bool { return !set.Has(n.Seat) })
}
