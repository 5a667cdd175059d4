package changefeed

import (
	"slices"
	"sort"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Index scans the feed once on behalf of all watchers of a node, and wakes the watchers whose
// prefix is affected by a change. The other watchers do not have to read the feed. If changes
// were discarded before the Index scanned them, it wakes every watcher. The zero Index is ready to
// use. An Index is not safe for concurrent use.
type Index struct {
	through core.Instance // last instance that has been scanned
	groups  []*group      // sorted by prefix
	round   uint64        // incremented each time Advance scans new instances
	credit  int           // steps that the current call to Advance may still take
}

// Prefixes that are nested or nearly equal make a change expensive to match. These constants limit
// the work of one call to Advance, which wakes every watcher when it has run out of steps. A step is
// a visit to one group, or the comparison of bytesPerStep bytes.
const (
	stepsPerAdvance = 1 << 16
	stepsPerChange  = 16
	bytesPerStep    = 64
)

// group holds all subscriptions to one prefix.
type group struct {
	prefix  string
	members []*Subscription
	round   uint64 // value of Index.round when a change last matched this prefix
}

// Subscription is one watcher's entry in an Index.
type Subscription struct {
	group  *group
	member int // index of this subscription in group.members
	wake   func()
	polled core.Instance // last published instance at the time of the previous Poll
	// first is the first instance since the previous Poll that affects the watched prefix, or 0 if
	// there is none.
	first core.Instance
}

// Progress reports how far the Index has scanned the feed on behalf of one watcher.
type Progress struct {
	// Through is the last published instance. Changes up to and including it may be sent to the
	// client.
	Through core.Instance
	// QuietAfter and QuietThrough delimit the range of instances (QuietAfter, QuietThrough] that is
	// known not to affect the watched prefix. An idle watcher can skip this range, even if it is no
	// longer in the feed.
	QuietAfter, QuietThrough core.Instance
}

// Subscribe registers a watcher for prefix. After each Poll, Advance calls wake once, at the first
// change that affects the prefix.
func (x *Index) Subscribe(prefix string, wake func()) *Subscription {
	k, found := x.search(prefix)
	if !found {
		x.groups = slices.Insert(x.groups, k, &group{prefix: prefix})
	}
	s := &Subscription{group: x.groups[k], member: len(x.groups[k].members), wake: wake, polled: x.through}
	s.group.members = append(s.group.members, s)
	return s
}

// Unsubscribe removes s from the index.
func (x *Index) Unsubscribe(s *Subscription) {
	g := s.group
	last := len(s.group.members) - 1
	g.members[last].member = s.member
	g.members[s.member] = g.members[last]
	g.members = slices.Delete(g.members, last, last+1)
	if k, found := x.search(g.prefix); found && len(g.members) == 0 {
		x.groups = slices.Delete(x.groups, k, k+1)
	}
}

func (x *Index) search(prefix string) (k int, found bool) {
	return slices.BinarySearchFunc(x.groups, prefix, func(g *group, p string) int { return strings.Compare(g.prefix, p) })
}

// Poll returns the progress since the previous Poll of s, and rearms its wake callback.
func (x *Index) Poll(s *Subscription) Progress {
	p := Progress{Through: x.through, QuietAfter: s.polled, QuietThrough: x.through}
	if s.first != 0 {
		p.QuietThrough = s.first - 1
	}
	s.polled = x.through
	s.first = 0
	return p
}

// Advance scans f up to the published instance and wakes the affected watchers.
func (x *Index) Advance(f *Feed, published core.Instance) {
	after := x.through
	through := min(published, f.Through)
	if through <= after {
		return
	}
	x.through = through
	x.round++
	if len(x.groups) == 0 {
		return
	}
	// Some changes are no longer in the feed, and they may affect any watcher.
	if after < f.Base {
		x.markExtensionsOf("", after+1)
		return
	}
	x.credit = stepsPerAdvance + len(x.groups)
	for _, r := range f.between(after, through) {
		for rest := r.changes; len(rest) > 0; {
			kind, key, _, size := watch.CutChange(rest)
			x.credit += stepsPerChange + len(key)/bytesPerStep
			if x.credit < 0 {
				x.markExtensionsOf("", r.instance)
				return
			}
			x.markPrefixesOf(key, r.instance)
			if kind == watch.DeletePrefix {
				x.markExtensionsOf(string(key), r.instance)
			}
			rest = rest[size:]
		}
	}
}

// markPrefixesOf marks the groups that watch a prefix of key as affected by instance i.
//
// Each iteration finds the last group that sorts at or before key. Any remaining match is a prefix
// of both key and that group's prefix, so the search continues with their common prefix.
func (x *Index) markPrefixesOf(key []byte, i core.Instance) {
	for groups := x.groups; ; {
		n := sort.Search(len(groups), func(k int) bool { return groups[k].prefix > string(key) })
		if n == 0 {
			return
		}
		g := groups[n-1]
		common := 0
		for common < min(len(key), len(g.prefix)) && key[common] == g.prefix[common] {
			common++
		}
		x.credit -= 1 + common/bytesPerStep
		if common == len(g.prefix) {
			x.mark(g, i)
		}
		groups = groups[:n-1]
		key = key[:common]
	}
}

// markExtensionsOf marks every group whose prefix starts with the given prefix as affected by
// instance i.
func (x *Index) markExtensionsOf(prefix string, i core.Instance) {
	for k, _ := x.search(prefix); k < len(x.groups) && strings.HasPrefix(x.groups[k].prefix, prefix); k++ {
		x.credit -= 1 + len(prefix)/bytesPerStep
		x.mark(x.groups[k], i)
	}
}

func (x *Index) mark(g *group, i core.Instance) {
	if g.round == x.round {
		return
	}
	g.round = x.round
	for _, s := range g.members {
		if s.first == 0 {
			s.first = i
			s.wake()
		}
	}
}
