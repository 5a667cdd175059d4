package explore

import (
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// proposal is one value proposed in an Accept message.
type proposal struct {
	instance core.Instance
	ballot   core.Ballot
	value    int32
}

// voteCount is an entry together with the set of nodes that have durably accepted it.
type voteCount struct {
	vote
	seats uint8
}

// checkGlobal checks the rules that involve more than one node, and returns the first violation or
// nil:
//
//	one-value   a ballot proposes at most one value per instance
//	proposal    once a value is chosen, no later ballot proposes another (P2c)
//	agreement   at most one value is chosen per instance
//	commit      every entry that a node commits is chosen
//	locality    a committed entry is on a disk in every datacentre that is not waived
//	boundary    a ballot has votes in only one configuration
//
// A value is chosen if a majority of the voters has ever accepted it durably in the same ballot.
// The modelled disks retain all past votes, so the global state needs no separate history.
func (e *Explorer) checkGlobal(w *globalState, commits []vote) *violation {
	if bad := e.tally(w); bad != nil {
		return bad
	}
	for _, c := range commits {
		if chosen := e.chosen(c.instance); chosen == nil || chosen.value != c.value {
			return violationf("commit", "instance %d was committed with %s, but %s is chosen", c.instance, e.describeValue(c.value), e.describeChosen(chosen))
		}
		if bad := e.checkLocality(c.instance); bad != nil {
			return bad
		}
	}
	return e.proposals(w)
}

func (e *Explorer) majority(b *voteCount) bool {
	return 2*bits.OnesCount8(b.seats&e.voters(b.instance)) > e.bounds.Nodes
}

// tally counts the votes on all disks into e.voteCounts. It checks that each ballot has votes in
// only one configuration and for only one value per instance, and that at most one value is chosen
// per instance.
func (e *Explorer) tally(w *globalState) *violation {
	e.voteCounts = e.voteCounts[:0]
	for seat := range e.bounds.seats() {
		for _, v := range e.nodeStates[w.nodeStates[seat]].disk.votes {
			e.voteCountOf(v).seats |= 1 << seat
		}
	}
	e.findChange()
	for k := range e.voteCounts {
		b := &e.voteCounts[k]
		for j := range e.voteCounts[:k] {
			c := &e.voteCounts[j]
			switch {
			case c.ballot == b.ballot && e.voters(c.instance) != e.voters(b.instance):
				return violationf("boundary", "ballot %v has votes for instances %d and %d, but the voters change at instance %d", b.ballot, c.instance, b.instance, e.boundary())
			case c.instance != b.instance:
			case c.ballot == b.ballot:
				return violationf("one-value", "instance %d has votes in ballot %v for both %s and %s", b.instance, b.ballot, e.describeValue(c.value), e.describeValue(b.value))
			case c.value != b.value && e.majority(c) && e.majority(b):
				return violationf("agreement", "instance %d has two chosen values: %s in ballot %v and %s in ballot %v", b.instance, e.describeValue(c.value), c.ballot, e.describeValue(b.value), b.ballot)
			}
		}
	}
	return nil
}

func (e *Explorer) voteCountOf(v vote) *voteCount {
	for k := range e.voteCounts {
		if e.voteCounts[k].vote == v {
			return &e.voteCounts[k]
		}
	}
	e.voteCounts = append(e.voteCounts, voteCount{vote: v})
	return &e.voteCounts[len(e.voteCounts)-1]
}

// chosen returns the vote with the lowest ballot in which instance i was chosen, or nil if the
// instance is not chosen.
func (e *Explorer) chosen(i core.Instance) *vote {
	var best *vote
	for k := range e.voteCounts {
		b := &e.voteCounts[k]
		if b.instance == i && e.majority(b) && (best == nil || less(b.ballot, best.ballot)) {
			best = &b.vote
		}
	}
	return best
}

func (e *Explorer) describeChosen(v *vote) string {
	if v == nil {
		return "nothing"
	}
	return e.describeValue(v.value)
}

// proposals checks all Accept messages in the network. A ballot must propose at most one value per
// instance, and must not contradict a value chosen in a lower ballot.
func (e *Explorer) proposals(w *globalState) *violation {
	e.proposing = e.proposing[:0]
	for seat := range e.bounds.seats() {
		for k, word := range w.inbox[seat] {
			for word &= e.accepts[seat].word(k); word != 0; word &= word - 1 {
				msg := e.messages[e.inbox[seat][64*k+bits.TrailingZeros64(word)]].env.Msg.(*core.Accept)
				for n, v := range msg.Values {
					p := proposal{msg.From + core.Instance(n), msg.B, e.value(v)}
					if bad := e.proposal(p); bad != nil {
						return bad
					}
				}
			}
		}
	}
	return nil
}

func (e *Explorer) proposal(p proposal) *violation {
	for _, q := range e.proposing {
		switch {
		case p == q:
			return nil
		case p.instance == q.instance && p.ballot == q.ballot:
			return violationf("one-value", "ballot %v proposes both %s and %s for instance %d", p.ballot, e.describeValue(q.value), e.describeValue(p.value), p.instance)
		}
	}
	e.proposing = append(e.proposing, p)
	if c := e.chosen(p.instance); c != nil && less(c.ballot, p.ballot) && c.value != p.value {
		return violationf("proposal", "ballot %v proposes %s for instance %d, but %s was chosen in ballot %v", p.ballot, e.describeValue(p.value), p.instance, e.describeValue(c.value), c.ballot)
	}
	return nil
}
