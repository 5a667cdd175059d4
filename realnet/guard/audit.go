package guard

import (
	"log/slog"
	"net"
	"sync"
	"time"
)

// auditLines is the maximum number of audit lines per minute for each combination of user, action
// and outcome. Without a limit, repeated requests could fill the disk, which the log file may share
// with the data.
const auditLines = 30

// deniedLines replaces auditLines for denied requests. It is lower because any client that reaches a
// port can be denied every kind of request.
const deniedLines = 3

// Outcome is the result of an audited admin request.
type Outcome string

// The possible outcomes of an admin request. The values appear in the audit log.
const (
	Done     Outcome = "done"
	InFlight Outcome = "under way"
	Failed   Outcome = "failed" // rejected by the cluster, or the result is unknown
	Denied   Outcome = "denied" // the caller was not authenticated or lacked a role
)

// An AuditEntry describes one admin request for the audit log. It must not contain secrets.
type AuditEntry struct {
	Action  string // kind of request, from a small fixed set
	Object  string // target of the request, may be empty
	User    string // user name authenticated by a certificate or token
	Remote  net.Addr
	Outcome Outcome
	Reason  string // explanation of the outcome, may be empty
}

// Audit records admin requests in a node's log, subject to a rate limit. It is safe for concurrent
// use.
type Audit struct {
	log *slog.Logger
	now func() time.Time

	mu          sync.Mutex
	windowStart time.Time // start of the current one-minute rate limit window
	counts      map[auditKey]int
	suppressed  map[auditKey]int // number of entries dropped since the last logged line
}

type auditKey struct {
	action, user string
	outcome      Outcome
}

// NewAudit returns an Audit that writes to log.
func NewAudit(log *slog.Logger) *Audit {
	return &Audit{log: log, now: time.Now, counts: map[auditKey]int{}, suppressed: map[auditKey]int{}}
}

// Record logs an admin request, unless the rate limit is exceeded. It logs at warning level so that
// the entry is kept with log_level = warning.
func (a *Audit) Record(o AuditEntry) {
	leftOut, ok := a.count(auditKey{o.Action, o.User, o.Outcome})
	if !ok {
		return
	}
	text := o.Action
	if o.Object != "" {
		text += " " + cutText(o.Object)
	}
	args := []any{"order", text, "user", o.User, "from", o.Remote.String(), "outcome", string(o.Outcome)}
	if o.Reason != "" {
		args = append(args, "reason", cutText(o.Reason))
	}
	if leftOut > 0 {
		args = append(args, "left_out_before", leftOut)
	}
	a.log.Warn("audit", args...)
}

// count applies the rate limit to one entry. It reports whether the entry should be logged and, if
// so, how many entries with the same key were suppressed since the last logged one.
func (a *Audit) count(k auditKey) (leftOut int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.now(); now.Sub(a.windowStart) >= time.Minute {
		a.windowStart = now
		clear(a.counts)
	}
	a.counts[k]++
	limit := auditLines
	if k.outcome == Denied {
		limit = deniedLines
	}
	if a.counts[k] > limit {
		a.suppressed[k]++
		return 0, false
	}
	leftOut = a.suppressed[k]
	delete(a.suppressed, k)
	return leftOut, true
}
