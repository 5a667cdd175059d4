// Package route selects the address at which a node connects to a peer. It performs no I/O and does
// not read the clock.
//
// A node has one outgoing connection per peer name, called the link. Messages on the link reveal
// incarnations, so it is important that the link reaches the right process. In order of preference,
// it connects:
//
//  1. to the process that has the voter's disk, at any address.
//  2. to a process with a different disk, if the voter was not found at any known address.
//  3. to an address announced without proof, if the member has been absent for a grace period.
//
// Better addresses continue to be tried until the link is the best one possible. A node that
// is relocated (see core.Node.Relocated) uses only the addresses in its configuration file.
//
//	configuration, membership ── Learn ─► Table ─► Candidates ─► the node dials
//	inbound connections ──────── Add ───►   ▲                          │
//	                                        └─── Offer, Miss, Lose ◄───┘
package route

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// Origin identifies the source of an address. If two addresses lead to the same disk, the one with
// the lower Origin is preferred.
type Origin int

// These are the sources of addresses, in order of preference.
const (
	File       Origin = iota // the configuration file, preferred because it may name a proxy
	Log                      // the membership in the replicated log
	Proven                   // announced by a process that proved it belongs to the cluster
	Claimed                  // announced without proof, for example by a node with an empty disk
	NumOrigins               // number of origins
)

// String returns the name of the origin for use in log messages.
func (s Origin) String() string { return [...]string{"file", "log", "announcement", "announcement"}[s] }

// Known holds the information about a peer from the configuration file and the replicated log.
// Addresses have the form host:port.
type Known struct {
	File, Log []string
	// FileOnly is set if no address other than those in File may be dialled or accepted.
	FileOnly bool
	Member   bool
	// Voter identifies the disk with which the peer votes, or with which a learner has been admitted. It is
	// zero if the membership records no disk.
	Voter   handshake.Fingerprint
	Retired []handshake.Fingerprint
}

// Link is an outgoing connection to the peer.
type Link struct {
	handshake.Identity
	Dialled string
}

// Caller is an inbound connection that uses the peer's name. The addresses that it announces are
// dial candidates for as long as the connection is open.
type Caller struct {
	handshake.Identity
	Announced []string
	Proven    bool
}

// Table holds the address selection state for one peer. It is not safe for concurrent use.
type Table struct {
	known       Known
	grace       time.Duration
	callers     []*Caller
	link        *Link
	linkEndedAt time.Time // time at which the last link closed
	// missed holds the known addresses that were tried since the last link closed and did not lead
	// to the voter.
	missed map[string]bool
}

// New returns a Table with no link. An address that was announced without proof is dialled only
// after the member has been absent for the grace period. Otherwise any process could take over the
// link while the member is restarting.
func New(now time.Time, grace time.Duration) *Table {
	return &Table{grace: grace, linkEndedAt: now, missed: map[string]bool{}}
}

// Learn replaces the information from the configuration file and the membership.
func (t *Table) Learn(k Known) {
	if k.Voter != t.known.Voter || !slices.Equal(k.Log, t.known.Log) {
		clear(t.missed)
	}
	t.known = k
}

// Link returns the current link, or nil if there is none.
func (t *Table) Link() *Link { return t.link }

// LinksOtherDisk reports whether there is a link that is known not to lead to the voter's disk.
func (t *Table) LinksOtherDisk() bool { return t.link != nil && !t.mayBeVoter(t.link.Disk) }

// Candidates returns the addresses of origin s that should be dialled now.
func (t *Table) Candidates(s Origin, now time.Time) []string {
	if !t.mayImprove(s, now) {
		return nil
	}
	return slices.DeleteFunc(t.addresses(s), func(a string) bool {
		return t.originOf(a) < min(s, Proven) || t.link != nil && t.link.Dialled == a
	})
}

// mayImprove reports whether an address of origin s could provide a better link than the current
// one.
func (t *Table) mayImprove(s Origin, now time.Time) bool {
	switch {
	case t.known.FileOnly && s != File:
		return false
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

// away reports whether the peer has been absent for at least the grace period. A connection to a
// process that still uses the peer's old, replaced disk does not count.
func (t *Table) away(now time.Time) bool {
	return !t.hasInboundVoter() && (t.link == nil || t.retired(t.link.Disk)) && now.Sub(t.linkEndedAt) >= t.grace
}

// hasInboundVoter reports whether the voter appears to be connected to this node. This requires an
// inbound connection that has proved that it belongs to the cluster, and whose disk may be the
// voter's.
func (t *Table) hasInboundVoter() bool {
	return slices.ContainsFunc(t.callers, func(c *Caller) bool { return c.Proven && t.mayBeVoter(c.Disk) })
}

func (t *Table) addresses(s Origin) (all []string) {
	if s <= Log {
		return slices.Clone([][]string{t.known.File, t.known.Log}[s])
	}
	for _, c := range t.callers {
		// An empty node may be admitted because it claims the recorded address, and must then be found there.
		claimsRecorded := !c.Proven && slices.ContainsFunc(c.Announced, func(a string) bool { return slices.Contains(t.known.Log, a) })
		if c.Proven == (s == Proven) && !claimsRecorded {
			all = append(all, c.Announced...)
		}
	}
	return all
}

// originOf returns the most preferred origin of an address. It returns Proven for every announced
// address, with or without proof.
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

// mayBeVoter reports whether disk matches the voter's fingerprint or either fingerprint is unknown.
func (t *Table) mayBeVoter(disk handshake.Fingerprint) bool {
	return disk == t.known.Voter || disk.IsZero() || t.known.Voter.IsZero()
}

func (t *Table) retired(disk handshake.Fingerprint) bool {
	return !t.mayBeVoter(disk) && slices.Contains(t.known.Retired, disk)
}

// missedAt reports whether all of the given addresses have been tried without finding the voter.
// The address of the current link counts as tried, because missedAt is only relevant when that link
// does not lead to the voter.
func (t *Table) missedAt(lists ...[]string) bool {
	return !slices.ContainsFunc(slices.Concat(lists...), func(a string) bool {
		return !t.missed[a] && (t.link == nil || t.link.Dialled != a)
	})
}

// Miss records that the voter was not found at addr.
func (t *Table) Miss(addr string) {
	if t.originOf(addr) <= Log {
		t.missed[addr] = true
	}
}

// Offer makes l the current link if it is better than the existing one, and reports whether it did
// so. It checks again that origin s is eligible, because the voter may have returned while l was
// being dialled.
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

// rank returns the preference for link l, where lower is better. It depends on the disk of the
// process at the other end. The voter's own disk is best, followed by a new disk at the voter's
// address, then any other disk, and finally a disk that has been replaced.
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

// Lose records that l has closed and reports whether it was still the current link.
func (t *Table) Lose(l *Link, now time.Time) bool {
	if t.link != l {
		return false
	}
	t.link = nil
	t.linkEndedAt = now
	clear(t.missed)
	return true
}

// CheckCaller decides whether to accept an inbound connection. It refuses a second process that uses the
// peer's name, because responses would be sent to the first process. The master would also mistake
// the second process's address or empty disk for the voter's.
func (t *Table) CheckCaller(c *Caller) handshake.Refusal {
	switch l := t.link; {
	case t.known.FileOnly && !t.inFile(c):
		return handshake.NotInFile
	case l == nil || l.Identity == c.Identity || l.Disk.IsZero() || c.Disk.IsZero():
		return handshake.Accepted
	case t.retired(c.Disk):
		return handshake.Replaced
	case t.retired(l.Disk) || !t.mayBeVoter(l.Disk) && t.mayBeVoter(c.Disk): // the caller may announce a better address
		return handshake.Accepted
	default:
		return handshake.NameInUse
	}
}

// inFile reports whether c comes from the process at the peer's address in the configuration file.
// If that address is a proxy, the process announces a different one and is recognized by the link.
func (t *Table) inFile(c *Caller) bool {
	if t.link != nil && t.link.Identity == c.Identity {
		return true
	}
	return slices.ContainsFunc(c.Announced, func(a string) bool { return t.originOf(a) == File })
}

// Add registers an inbound connection.
func (t *Table) Add(c *Caller) { t.callers = append(t.callers, c) }

// Remove unregisters an inbound connection and its announced addresses.
func (t *Table) Remove(c *Caller) {
	t.callers = slices.DeleteFunc(t.callers, func(d *Caller) bool { return d == c })
}
