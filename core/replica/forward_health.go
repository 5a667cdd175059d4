package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file detects that forwarded updates do not reach a master whose heartbeats still arrive, for example
// because the network drops large packets. The node then reports WaitForwarding, but keeps forwarding.
//
// There are two kinds of evidence, each of which must last for longer than the disk timeout: the master
// responds to nothing, or it keeps reporting the same update as missing. Failed requests are no evidence. A
// client chooses its own deadline, and an overloaded master would make all followers unready at once.
//
// The report expires when the evidence ends, because a load balancer sends an unready node no updates that could
// succeed. The node does not probe instead. A small probe would prove nothing, and a large one would block the
// connection that also carries the node's votes.

// forwardHealth describes the path to the master in forwarder.polled.
type forwardHealth struct {
	// respondedAtPoll is the value of forwarder.polls when the master last responded, or when this node last
	// applied one of its own updates. The latter counts because a poll waits behind the updates on a slow link.
	respondedAtPoll uint64
	// failingUntil is the time at which the report expires, or 0 if there is no report.
	failingUntil core.Time
}

// resetHealth discards the evidence against an earlier master.
func (f *forwarder) resetHealth() { f.health = forwardHealth{respondedAtPoll: f.polls} }

// noteUndelivered records that something has failed to reach the master since the given poll. The duration is
// measured in polls, which excludes the time during which this node was paused or had no master.
func (f *forwarder) noteUndelivered(now core.Time, sincePoll uint64) {
	if time.Duration(f.polls-sincePoll)*f.r.retryInterval() > f.r.node.DiskTimeout() {
		f.health.failingUntil = now.Add(f.r.requestTimeout())
	}
}

// failing reports whether updates have recently failed to reach the current master, which is another node.
func (f *forwarder) failing(now core.Time) bool {
	return now < f.health.failingUntil && f.polled == f.r.destination() && !f.r.Leads()
}
