package history

import (
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A KeepAlive is a keep-alive that a client has sent, or a response that it has received.
type KeepAlive struct {
	At       int64
	Client   int
	Node     string // node that has the stream
	Lease    int64
	Response bool
	TTL      int64 // of a response, in seconds, or 0 if the lease no longer exists
}

// explainLease adds notes to a grant for the keys, the renewals and the end of its lease.
func (e *explanation) explainLease(c *Call) {
	lease := c.Step.EtcdResult.Leases[0]
	c.addNote(c.Step.At, "lease %x granted for %d s", lease.ID, lease.TTL)
	end, reusedAt := e.endOfLease(c.Step, lease.ID)
	attached := map[string]bool{} // only used for lookups
	var deleted []change
	for _, ch := range e.etcdChanges {
		switch {
		case ch.position <= c.Step.EtcdResult.Revision || end != nil && ch.position > end.EtcdResult.Revision:
			continue
		case attached[ch.key] == (ch.lease == lease.ID):
			continue
		case ch.lease == lease.ID:
			c.addRoutineNote(ch.at, "revision %d: %s attached", ch.position, argument(ch.key))
		case end != nil && ch.position > end.revisionBefore:
			deleted = append(deleted, ch)
		default:
			c.addRoutineNote(ch.at, "revision %d: %s deleted or detached", ch.position, argument(ch.key))
		}
		attached[ch.key] = ch.lease == lease.ID
	}
	e.noteRenewals(c, lease, reusedAt)
	if end == nil {
		c.LeaseEnd = -1
		return
	}
	c.LeaseEnd = end.At
	how := "expired"
	if _, revoked := end.Etcd.(mvcc.Revoke); revoked {
		how = "revoked"
	} else {
		e.noteLastKeepAlive(c, lease.ID, end.At)
	}
	if len(deleted) == 0 {
		c.addNote(end.At, "%s without keys", how)
		return
	}
	c.addNote(end.At, "%s, which deleted %s at revision %d", how, describeKeys(deleted), deleted[0].position)
}

// endOfLease returns the step that has ended the lease of a grant, or nil. It also returns the time at which
// another lease got the same ID, or the maximum time.
func (e *explanation) endOfLease(grant *Step, id int64) (end *Step, reusedAt int64) {
	steps := e.log.Steps()
	for _, s := range steps[slices.Index(steps, grant)+1:] {
		listed := slices.ContainsFunc(s.EtcdResult.Leases, func(l mvcc.Lease) bool { return l.ID == id })
		switch r := s.Etcd.(type) {
		case mvcc.Revoke:
			if r.ID == id && !s.Refused {
				end = s
			}
		case mvcc.Expire:
			if listed {
				end = s
			}
		case mvcc.Grant:
			if listed && !s.Refused {
				return end, s.At
			}
		default:
		}
	}
	return end, math.MaxInt64
}

// keepAlivesOf returns the keep-alives and responses of the lease of grant c, before the time until.
func (e *explanation) keepAlivesOf(c *Call, lease, until int64) []KeepAlive {
	return slices.DeleteFunc(slices.Clone(e.keepAlives), func(k KeepAlive) bool { return k.Lease != lease || k.At < c.Step.At || k.At >= until })
}

// noteLastKeepAlive adds a note if a lease has expired while its client was waiting for the response to a keep-alive.
// The note names the node that had the stream, because a fault of that node is the usual cause.
func (e *explanation) noteLastKeepAlive(c *Call, lease, expiredAt int64) {
	var first *KeepAlive // first keep-alive on the last stream that has had no response
	all := e.keepAlivesOf(c, lease, expiredAt)
	for i, k := range slices.Backward(all) {
		if k.Response || k.Node != all[len(all)-1].Node {
			break
		}
		first = &all[i]
	}
	if first != nil {
		c.addNote(first.At, "client %d sent a keep-alive on its stream to %s, and had no response when the lease expired", first.Client, first.Node)
	}
}

// noteRenewals adds one note for each series of renewals before the time until. A series ends with a pause
// of a whole TTL, and at the failure, because reports omit later notes.
func (e *explanation) noteRenewals(c *Call, lease mvcc.Lease, until int64) {
	renewals := slices.DeleteFunc(e.keepAlivesOf(c, lease.ID, until), func(k KeepAlive) bool { return !k.Response })
	sameSeries := func(r, next KeepAlive) bool {
		paused := time.Duration(next.At-r.At).Seconds() >= float64(r.TTL)
		return !paused && next.TTL > 0 && next.Client == r.Client && (next.At > e.end) == (r.At > e.end)
	}
	first := 0
	for i, r := range renewals {
		switch {
		case r.TTL <= 0:
			c.addNote(r.At, "client %d learned from a keep-alive that the lease had ended", r.Client)
		case i+1 < len(renewals) && sameSeries(r, renewals[i+1]):
			continue
		case i == first:
			c.addNote(r.At, "renewed by client %d through %s", r.Client, r.Node)
		default:
			c.addNote(r.At, "renewed by client %d (%d times since %s, last through %s)", r.Client, i+1-first, FormatTime(renewals[first].At), r.Node)
		}
		first = i + 1
	}
}
