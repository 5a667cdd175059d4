package replica

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file implements flow control. A follower takes the results for its clients from its own state
// machine, so it is of no use to them while it applies entries more slowly than the master.
//
// The master announces its applied instance with each heartbeat. A follower's lag is the time since the
// oldest announcement that it has not reached. The commit index would be the wrong reference, because a
// costly update delays all nodes alike. The follower reports its lag, and the master slows bulk updates
// (see proposer.pause). If that does not suffice, the follower refuses requests with ErrBehind.

// lagState describes whether a node keeps up with the master.
//
//	             lag <= target                  lag >= limit
//	catchingUp ----------------> keepingUp -------------------> behind
//	                                       <-------------------
//	                                            lag <= target
//
// A node returns to catchingUp if it loses contact with the master or needs a snapshot, and if its lag
// exceeds the request timeout. It then reports no lag, because slowing the master would hardly help.
type lagState uint8

const (
	catchingUp lagState = iota
	keepingUp
	behind
)

// lag measures how far this node trails the master. On the master, it tracks the reports of the followers.
type lag struct {
	activityBase
	state   lagState
	refuses bool // whether requests fail with ErrBehind

	ballot        core.Ballot   // promised ballot to which masterApplied refers
	masterApplied core.Instance // highest announcement, or 0 if there has been none
	unreached     []milestone   // in ascending order
	contactUntil  core.Time     // latest known core.Node.MasterUntil

	// slowFollowerUntil is the time until which the master assumes that a follower lags.
	slowFollowerUntil core.Time
}

// milestone is an instance that this node should have applied by the given time.
type milestone struct {
	instance core.Instance
	at       core.Time
}

// target returns the lag above which the master slows down. The default is 500 ms.
func (l *lag) target() time.Duration { return l.r.node.DiskTimeout() / 12 }

// limit returns the lag at which a follower refuses requests. The default is 2 s.
func (l *lag) limit() time.Duration { return l.r.node.DiskTimeout() / 3 }

func (l *lag) at(now core.Time) time.Duration {
	if len(l.unreached) == 0 {
		return 0
	}
	return now.Sub(l.unreached[0].at)
}

func (l *lag) describe(now core.Time, s *Status) {
	s.Behind = l.state != keepingUp
	s.Lag = l.at(now)
}

// tick updates the state. It needs no wake-up, because the master's heartbeats cause enough of them.
func (l *lag) tick(now core.Time) {
	n := l.r.node
	// The time without a master is not lag, because requests must wait through an election.
	lostContact := now >= l.contactUntil.Add(l.limit())
	if lostContact || l.ballot != n.Promised() {
		l.ballot = n.Promised()
		l.masterApplied = 0
		// Applying the committed entries needs no master. If their lag were forgotten, each new master would
		// run at full speed at first, and add to the backlog.
		l.unreached = slices.DeleteFunc(l.unreached, func(m milestone) bool { return lostContact || m.instance > n.Commit() })
	}
	if lostContact || l.r.installer.phase != installIdle || l.at(now) > l.r.requestTimeout() {
		l.state = catchingUp
	}
	l.refuses = false
	if n.Master() == core.NoSeat {
		return
	}
	l.contactUntil = n.MasterUntil()
	progressed := l.measure(now)
	switch lag := l.at(now); {
	case progressed && lag <= l.target() && l.r.installer.phase == installIdle:
		l.state = keepingUp
	case lag >= l.limit():
		l.refuses = !l.r.Leads()
		if l.state == keepingUp {
			l.state = behind
		}
	}
}

// measure updates the milestones. It reports whether the node has just reached one, or has none to reach.
func (l *lag) measure(now core.Time) (progressed bool) {
	applied := l.r.applier.applied
	if l.r.Leads() {
		l.masterApplied = applied
	}
	// A new master may itself be replaying the log, so catching up is measured against the commit index.
	goal := l.r.node.HighestKnownCommit()
	if l.state != catchingUp && l.masterApplied != 0 {
		goal = min(goal, l.masterApplied)
	}
	progressed = applied >= goal || len(l.unreached) > 0 && l.unreached[0].instance <= applied
	l.unreached = slices.DeleteFunc(l.unreached, func(m milestone) bool { return m.instance <= applied || m.instance > goal })
	// The distance between milestones grows with the lag, which keeps the list short.
	last := len(l.unreached) - 1
	if goal > applied && (last < 0 || now.Sub(l.unreached[last].at) >= max(l.target(), l.at(now))/16) {
		l.unreached = append(l.unreached, milestone{instance: goal, at: now})
	}
	return progressed
}

// send adds the announcement or the report to the messages in the next Output.
func (l *lag) send(now core.Time) {
	for i := range l.r.output.Send {
		switch env := &l.r.output.Send[i]; env.Msg.(type) {
		case *core.Renew, *core.ReportReply:
			env.Applied = l.r.applier.applied
		case *core.Report:
			env.Imported = l.r.installer.entries
		case *core.HeartbeatReply:
			if l.state != catchingUp && l.r.readable() {
				env.Lag = l.at(now)
			}
		default:
		}
	}
}

// receive records the announcement of the master or the report of a voter.
func (l *lag) receive(now core.Time, env *core.Envelope) {
	switch {
	case env.Applied == 0 && env.Lag == 0, !l.r.sentByVoter(env):
	case env.From == l.r.node.Master():
		l.masterApplied = max(l.masterApplied, env.Applied)
	case env.Lag > l.target():
		l.slowFollowerUntil = now.Add(l.r.cfg.Core.LeasePeriod)
	}
}
