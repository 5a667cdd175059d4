package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// This file handles a node whose cluster has been replaced by a recovered one (see
// core/succession.go). The node compares its log with the part that the recovery kept. If it holds
// nothing more, it sets its files aside and joins the new cluster as an empty node. Otherwise its
// files may be the last copy of acknowledged updates, so it keeps them and waits for an operator. A node
// that a conflict has stopped always keeps them.

// IncidentUnmerged means that a member of the old cluster may hold updates that the recovered cluster lacks.
const IncidentUnmerged IncidentKind = "unmerged_history"

// succession holds the comparison of an obsolete node's log with a successor's recovery point.
type succession struct {
	activityBase
	successor core.Incarnation // cluster being compared with, or zero
	ancestor  *core.Ancestor   // description of this node's cluster in the successor's genesis
	state     comparisonState
	next      core.Instance // next chosen instance to compare
	through   core.Instance // last chosen instance of this node when the comparison started
	// joinAt is the earliest time at which the node sets its files aside. Until then it informs the
	// other old members, which could otherwise make the empty node join the old cluster again.
	joinAt core.Time
	// exceeded maps each successor that may lack updates of this node to the reason.
	exceeded map[core.Incarnation]string
	reported int // number of core.UnmergedNodes that have been recorded as incidents
}

// comparisonState is the progress of a comparison. It goes from comparisonIdle to comparisonRunning
// when a successor is known. From there it returns to comparisonIdle if the node holds more, and
// otherwise reaches comparisonPassed.
type comparisonState uint8

const (
	comparisonIdle comparisonState = iota
	comparisonRunning
	comparisonPassed
)

// tick reports the nodes that hold unmerged branches, and advances the comparison.
//
// The comparison waits while the store is being replaced, because a snapshot that could no longer be abandoned
// may contain updates that the recovery did not keep.
func (s *succession) tick(now core.Time) {
	for _, e := range s.r.node.UnmergedNodes()[s.reported:] {
		s.r.incidents.record(now, unmergedIncident(e))
		s.reported++
	}
	g, a := s.r.node.Successor()
	if g == nil || !s.r.may(compareHistories) {
		return
	}
	if s.state == comparisonIdle && s.exceeded[g.Cluster] == "" {
		s.startComparison(now, g.Cluster, a)
	}
	s.compareNext(now)
	if now >= s.due(now) {
		assert(s.through == s.r.node.ChosenThrough(), "the comparison has covered every entry that is set aside")
		s.r.reopen(now, Reopen{SetAside: true, Label: "before-" + s.successor.String(),
			Reason: fmt.Sprintf("the cluster was recovered as %v, and this node holds no update beyond the recovery point %d", s.successor, s.ancestor.Through)})
	}
}

// due returns the time at which the node sets its files aside, or core.Never.
func (s *succession) due(core.Time) core.Time {
	if s.state != comparisonPassed || !s.r.may(compareHistories) {
		return core.Never
	}
	return s.joinAt
}

func (s *succession) startComparison(now core.Time, successor core.Incarnation, a *core.Ancestor) {
	assert(s.r.node.Obsolete(), "only an obsolete node has a successor")
	s.successor = successor
	s.ancestor = a
	s.state = comparisonRunning
	s.next = a.NextDoubtful(0)
	s.through = s.r.node.ChosenThrough()
	s.joinAt = now.Add(s.r.cfg.Core.LeasePeriod / 4)
	if from, conflict := s.r.node.Branch().Conflict(a.Branch); conflict {
		s.keepFiles(now, fmt.Sprintf("its history differs from the recovered one at instance %d", from))
	} else if s.r.node.StoppedByConflict() {
		// Two branches can differ before either has chosen a barrier, and the genesis would not show that.
		s.keepFiles(now, "it has stopped with one of two histories, which may not be the recovered one")
	} else if s.r.node.UndecidedExceeds(a) {
		s.keepFiles(now, "it may have accepted updates that the recovery did not keep")
	}
}

// compareNext reads the next chosen entry that the recovery may not have kept. It reads a single
// entry, so that a corrupt one does not hide its neighbours.
func (s *succession) compareNext(now core.Time) {
	for s.state == comparisonRunning && !s.busy() {
		if s.next > s.r.node.ChosenThrough() {
			s.state = comparisonPassed
			return
		}
		if entries := s.r.log.Cached(s.next, s.next, 1); len(entries) > 0 {
			s.compareEntry(now, entries, nil)
			continue
		}
		read := s.r.log.NextRead(s.next, s.next, 1)
		s.startSideJob(compareHistories, JobRead, read.Run, func(at core.Time) {
			entries, err := s.r.log.FinishRead(read)
			s.compareEntry(at, entries, err)
		})
	}
}

// compareEntry handles the result of reading the next instance. An unreadable entry up to the
// recovery point does not count if it was never applied, because this node then holds nothing of it.
func (s *succession) compareEntry(now core.Time, entries []core.Entry, err error) {
	switch {
	case errors.Is(err, tlog.ErrMoved): // the next Flush retries the read
	case err != nil && (s.next <= s.r.applier.applied || s.next > s.ancestor.Through):
		s.keepFiles(now, fmt.Sprintf("its log no longer shows whether the recovery kept instance %d", s.next))
	case err == nil && s.ancestor.Lacks(s.next, entries[0].Value):
		s.keepFiles(now, fmt.Sprintf("instance %d contains updates that the recovery did not keep", s.next))
	default:
		s.next = s.ancestor.NextDoubtful(s.next)
	}
}

// keepFiles ends a comparison that found, or could not rule out, updates that the successor lacks.
func (s *succession) keepFiles(now core.Time, reason string) {
	s.state = comparisonIdle
	if s.exceeded == nil {
		s.exceeded = map[core.Incarnation]string{}
	}
	s.exceeded[s.successor] = reason
	s.r.step(now, core.HasExtraUpdates{Successor: s.successor})
	s.r.incidents.record(now, Incident{Kind: IncidentUnmerged, ID: s.successor.String(), Text: fencedIncidentText(s.successor, reason)})
}

// whyObsolete returns the reason why an obsolete node has not joined the recovered cluster.
func (s *succession) whyObsolete() Wait {
	switch {
	case s.state != comparisonIdle:
		return Wait{Reason: WaitObsoleteComparing, Successor: s.successor}
	case s.r.node.Yielded():
		return Wait{Reason: WaitYielded}
	case s.r.node.Notice().ReportsConflict():
		return Wait{Reason: WaitConflict}
	case s.successor.IsZero():
		return Wait{Reason: WaitObsoleteUnreached}
	default:
		return Wait{Reason: WaitObsoleteUnmerged, Detail: s.unmergedText()}
	}
}

// fencedIncidentText returns the text of the incident. The text never advises giving up the files, because the
// incident is still shown after a later recovery from this node.
//
//archcheck:allow advice because the text is stored in the incident file
func fencedIncidentText(successor core.Incarnation, reason string) string {
	return fmt.Sprintf("this node was fenced by the recovered cluster %v and kept its files, because %s. "+
		"Next: if it is still fenced, follow the advice of arakoon status. Otherwise no further step is needed", successor, reason)
}

// unmergedText explains the state of a node that holds more than the recovered cluster.
func (s *succession) unmergedText() string {
	how := fmt.Sprintf("recovered as %v at instance %d", s.successor, s.ancestor.Through)
	if s.ancestor.Through == 0 {
		how = fmt.Sprintf("replaced by %v, which was restored from another history", s.successor)
	}
	return fmt.Sprintf("this node is fenced, because its cluster was %s: it serves nothing and keeps its files, "+
		"because %s", how, s.exceeded[s.successor])
}

//archcheck:allow advice because the text is stored in the incident file
func unmergedIncident(e core.UnmergedNode) Incident {
	return Incident{Kind: IncidentUnmerged, Text: fmt.Sprintf("%s of the former cluster %v may hold updates that this cluster lacks, because its recovery did not keep them. "+
		"That node is fenced and keeps its files. Next: see its status, and keep its directories until you have examined them", e.Name, e.Cluster)}
}

// ServeAlone lets the survivor of a recovered, restored or cloned cluster serve without waiting for the other
// voters (see core.ServeAlone). It also releases a node that is held back because another cluster has called it.
// The Response is delivered immediately. Its error is a *Refused if neither applies.
func (r *Replica) ServeAlone(now core.Time, tag any) {
	response := Response{Tag: tag}
	_, needed := r.node.AwaitedVoters()
	if needed > 0 || r.node.Forming() && r.Leads() || r.node.HeldBackByCall() {
		r.step(now, core.ServeAlone{})
		r.incidents.noteSolitude(now)
	} else {
		response.Err = &Refused{Reason: core.ReasonRefused,
			Text: "the node is not waiting for voters after a recovery or a restore, and no other cluster holds it back"}
	}
	r.respond(response)
}

// Ancestry describes the relation of a node's cluster to recovered clusters.
type Ancestry struct {
	// Genesis is the genesis of the node's cluster, which lists its ancestors, or nil if the node has
	// not joined a cluster.
	Genesis *core.Genesis
	// Quiet is true if the node holds no update since that genesis.
	Quiet bool
	// Obsolete is true if the node's cluster has been replaced, or has stopped because of a conflict. Notice
	// then describes the node.
	Obsolete bool
	Notice   core.Obsolete
	// Yielded is true if the node is obsolete because another history continues (see core.Node.Yielded).
	Yielded bool
	// Provisional and Ahead are the results of core.Node.FencedProvisionally and core.Node.AheadOfSuccessor.
	Provisional, Ahead bool
	// Branch summarizes the chosen entries of an obsolete node, and UpdatedAt is the time of its last update,
	// or 0 if that is unknown. An operator uses both fields to choose between two branches.
	Branch    core.Branch
	UpdatedAt core.WallTime
}

// Conflict reports whether the node has stopped or yielded because two histories exist, and knows of no recovery since.
func (a *Ancestry) Conflict() bool { return a.Yielded || a.Notice.ReportsConflict() }

// AwaitsReturn reports whether the named learner in m was a voter before the recovery, so that the
// master promotes it automatically.
func (a *Ancestry) AwaitsReturn(m core.Membership, name string) bool {
	return a.Genesis != nil && a.Genesis.AwaitsReturn(m, name)
}

func (s *succession) describe(_ core.Time, status *Status) {
	status.Ancestry.Genesis = s.r.node.Genesis()
	status.Ancestry.Quiet = s.r.node.Quiet()
	if notice := s.r.node.Notice(); notice != nil {
		status.Ancestry.Obsolete = true
		status.Ancestry.Notice = *notice
		status.Ancestry.Yielded = s.r.node.Yielded()
		status.Ancestry.Provisional = s.r.node.FencedProvisionally()
		status.Ancestry.Ahead = s.r.node.AheadOfSuccessor()
		status.Ancestry.Branch = s.r.node.Branch()
		status.Ancestry.UpdatedAt = s.r.archiving.clock.Time
	}
}
