// Package route decides at which address a node talks to one peer. It has neither sockets nor a clock.
//
// A node has one outgoing connection per peer name, the link. Messages on it reveal incarnations,
// so it should reach the right process. In order of preference it goes:
//
//  1. to the process that has the voter's disk, wherever that is found;
//  2. to a process with another disk, if the voter is at no known address;
//  3. to an address announced without proof, if the member has been away for a grace period.
//
// While the link isn't the best one possible, the better addresses are still tried.
//
//	file, membership ───── Learn ─► Table ─► Candidates ─► the node dials
//	inbound connections ── Add ───►   ▲                          │
//	                                  └─── Offer, Miss, Lose ◄───┘
package route

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// Origin says where an address comes from. Of two addresses of one disk, the lower value wins.
type Origin int

// The sources of addresses.
const (
	File       Origin = iota // this node's configuration; first, for it may name a proxy or a tunnel
	Log                      // the membership
	Proven                   // announced by a process that knows this node's incarnation
	Claimed                  // announced without proof, as a node with a new disk must
	NumOrigins               // how many there are
)

// String names the origin for log lines.
func (s Origin) String() string { return [...]string{"file", "log", "announcement", "announcement"}[s] }

// Known is what the file and the log say of a peer. Addresses are host:port.
type Known struct {
	File, Log []string
	Member    bool
	Voter     handshake.Fingerprint // zero: it is no voter, or its disk isn't known
	Retired   []handshake.Fingerprint
}

// Link is a connection that this node has dialled.
type Link struct {
	handshake.Identity
	Dialled string
}

// Caller is an inbound connection under the peer's name. Its announced addresses are candidates
// while it is open.
type Caller struct {
	handshake.Identity
	Announced []string
	Proven    bool
}

// Table is the state of the choice for one peer. It is not safe for concurrent use.
type Table struct {
	known       Known
	grace       time.Duration
	callers     []*Caller
	link        *Link
	linkEndedAt time.Time       // when the last link ended
	missed      map[string]bool // known addresses at which the voter wasn't found since linkEndedAt
}

// New returns a table without a link. A member must be away for grace before a Claimed address is
// dialled: otherwise any process could take over the link while the member restarts.
func New(now time.Time, grace time.Duration) *Table {
	return &Table{grace: grace, linkEndedAt: now, missed: map[string]bool{}}
}

// Learn replaces what the file and the membership say of the peer.
func (t *Table) Learn(k Known) {
	if k.Voter != t.known.Voter || !slices.Equal(k.Log, t.known.Log) {
		clear(t.missed)
	}
	t.known = k
}

// Link returns the present link; nil if there is none.
func (t *Table) Link() *Link { return t.link }

// Candidates lists the addresses of a source that are worth dialling now.
func (t *Table) Candidates(s Origin, now time.Time) []string {
	if !t.mayImprove(s, now) {
		return nil
	}
	return slices.DeleteFunc(t.addresses(s), func(a string) bool {
		return t.originOf(a) < min(s, Proven) || t.link != nil && t.link.Dialled == a
	})
}

// mayImprove reports whether addresses of origin s may give a better link than the present one.
func (t *Table) mayImprove(s Origin, now time.Time) bool {
	switch {
	case t.link != nil && t.mayBeVoter(t.link.Disk):
		return s < t.originOf(t.link.Dialled)
	case s <= Log:
		return true
	case s == Proven:
		return t.missedAt(t.known.File, t.known.Log)
	default:
		return t.known.Member && t.away(now) && t.missedAt(t.known.File, t.known.Log)
	}
}

// away reports whether the peer has shown no sign of life for the grace period.
func (t *Table) away(now time.Time) bool {
	return !t.hasInboundVoter() && (t.link == nil || t.retired(t.link.Disk)) && now.Sub(t.linkEndedAt) >= t.grace
}

// hasInboundVoter says that the voter has a connection to this node.
func (t *Table) hasInboundVoter() bool {
	return slices.ContainsFunc(t.callers, func(c *Caller) bool { return c.Proven && t.mayBeVoter(c.Disk) })
}

func (t *Table) addresses(s Origin) (all []string) {
	if s <= Log {
		return slices.Clone([][]string{t.known.File, t.known.Log}[s])
	}
	for _, c := range t.callers {
		if c.Proven == (s == Proven) {
			all = append(all, c.Announced...)
		}
	}
	return all
}

// originOf returns the best origin of an address; Proven for any announced one.
func (t *Table) originOf(addr string) Origin {
	switch {
	case slices.Contains(t.known.File, addr):
		return File
	case slices.Contains(t.known.Log, addr):
		return Log
	default:
		return Proven
	}
}

// mayBeVoter reports whether disk is the voter's, or either fingerprint is unknown.
func (t *Table) mayBeVoter(disk handshake.Fingerprint) bool {
	return disk == t.known.Voter || disk.IsZero() || t.known.Voter.IsZero()
}

func (t *Table) retired(disk handshake.Fingerprint) bool {
	return !t.mayBeVoter(disk) && slices.Contains(t.known.Retired, disk)
}

// missedAt reports whether all these addresses were tried without finding the voter. The link's
// address counts as tried: this is only called while the link, if any, leads to another disk.
func (t *Table) missedAt(lists ...[]string) bool {
	return !slices.ContainsFunc(slices.Concat(lists...), func(a string) bool {
		return !t.missed[a] && (t.link == nil || t.link.Dialled != a)
	})
}

// Miss notes that the voter wasn't found at an address.
func (t *Table) Miss(addr string) {
	if t.originOf(addr) <= Log {
		t.missed[addr] = true
	}
}

// Offer makes l the link if it is better than the present one, and reports whether it did. The voter
// may have come back while l was dialled, so the source is asked about again.
func (t *Table) Offer(l *Link, s Origin, now time.Time) bool {
	if !t.mayBeVoter(l.Disk) {
		t.Miss(l.Dialled)
		if t.hasInboundVoter() || !t.missedAt(t.known.File, t.known.Log) {
			return false
		}
	}
	if !t.mayImprove(s, now) || t.link != nil && !t.better(l, t.link) {
		return false
	}
	t.link = l
	return true
}

func (t *Table) better(a, b *Link) bool {
	if a.Disk == b.Disk || t.rank(a) == t.rank(b) {
		return t.originOf(a.Dialled) < t.originOf(b.Dialled)
	}
	return t.rank(a) < t.rank(b)
}

// rank orders disks: the voter's, a new one in the voter's machine, any other, a replaced one.
func (t *Table) rank(l *Link) int {
	switch {
	case t.mayBeVoter(l.Disk):
		return 0
	case t.retired(l.Disk):
		return 3
	case slices.Contains(t.known.Log, l.Dialled):
		return 1
	default:
		return 2
	}
}

// Lose notes that a connection has ended, and reports whether it still was the link.
func (t *Table) Lose(l *Link, now time.Time) bool {
	if t.link != l {
		return false
	}
	t.link = nil
	t.linkEndedAt = now
	clear(t.missed)
	return true
}

// Admit decides whether an inbound connection is accepted. A second process under the peer's name
// is refused: answers would go to the first one, and the master would mistake the second one's
// address, or its empty disk, for the voter's.
func (t *Table) Admit(c *Caller) handshake.Refusal {
	switch l := t.link; {
	case l == nil || l.Identity == c.Identity || l.Disk.IsZero() || c.Disk.IsZero():
		return handshake.Accepted
	case t.retired(c.Disk):
		return handshake.Replaced
	case t.retired(l.Disk) || !t.mayBeVoter(l.Disk) && t.mayBeVoter(c.Disk): // it may announce a better link
		return handshake.Accepted
	default:
		return handshake.NameInUse
	}
}

// Add registers an inbound connection, until Remove.
func (t *Table) Add(c *Caller) { t.callers = append(t.callers, c) }

// Remove forgets a caller and what it announced.
func (t *Table) Remove(c *Caller) {
	t.callers = slices.DeleteFunc(t.callers, func(d *Caller) bool { return d == c })
}
