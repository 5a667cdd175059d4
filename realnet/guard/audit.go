package guard

import (
	"log/slog"
	"net"
	"sync"
	"time"
)

// auditLines is how many lines a minute one user gets for one verb with one outcome. Without a bound,
// repeated orders could fill the disk that the log shares with the data.
const auditLines = 30

// Outcome is what became of an order.
type Outcome string

// The outcomes of orders.
const (
	Done     Outcome = "done"
	InFlight Outcome = "under way"
	Failed   Outcome = "failed" // refused by the cluster, or of unknown outcome
	Denied   Outcome = "denied" // for lack of an identity or a role
)

// Order is one line of the audit. It must hold nothing secret.
type AuditEntry struct {
	Verb    string // one of a fixed few
	Object  string // what it is about; may be empty
	User    string // as proved by a certificate or a token
	Remote  net.Addr
	Outcome Outcome
	Reason  string // may be empty
}

// Audit writes a line to a node's log for each order.
type Audit struct {
	log *slog.Logger
	now func() time.Time

	mu     sync.Mutex
	minute time.Time // since when counts runs
	counts map[auditKey]int
	left   map[auditKey]int // orders without a line, until the next line tells of them
}

type auditKey struct {
	verb, user string
	outcome    Outcome
}

// NewAudit returns an Audit that writes to log.
func NewAudit(log *slog.Logger) *Audit {
	return &Audit{log: log, now: time.Now, counts: map[auditKey]int{}, left: map[auditKey]int{}}
}

// Record logs an order, at the level of warnings so that log_level = warning keeps it.
func (a *Audit) Record(o AuditEntry) {
	leftOut, ok := a.count(auditKey{o.Verb, o.User, o.Outcome})
	if !ok {
		return
	}
	text := o.Verb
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

// count reports whether an order gets a line, and how many like it got none since the last line.
func (a *Audit) count(k auditKey) (leftOut int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.now(); now.Sub(a.minute) >= time.Minute {
		a.minute = now
		clear(a.counts)
	}
	a.counts[k]++
	if a.counts[k] > auditLines {
		a.left[k]++
		return 0, false
	}
	leftOut = a.left[k]
	delete(a.left, k)
	return leftOut, true
}
