package changefeed

import (
	"slices"
	"sort"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// Index reads the history once for all watchers of a node, and wakes those that a change concerns. The
// others neither wake nor read it. The zero Index is ready; it is not safe for concurrent use.
type Index struct {
	through core.Instance // it has read the history up to here
	groups  []*group      // sorted by prefix
	round   uint64        // counts the calls of Advance
}

// group is the subscriptions to one prefix.
type group struct {
	prefix  string
	members []*Subscription
	round   uint64 // in which it was last marked
}

// Subscription is one watcher's entry in an Index.
type Subscription struct {
	group  *group
	member int // its index in group.members
	wake   func()
	polled core.Instance // Through of its last Progress
	first  core.Instance // the first instance above polled that concerns it; 0: none
}

// Progress is what an Index knows for one watcher.
type Progress struct {
	Through core.Instance // published: the changes up to here may be told
	// No instance above QuietAfter, up to QuietThrough, concerns the watcher. So one that has nothing to be
	// told keeps its place, however much others change.
	QuietAfter, QuietThrough core.Instance
}

// Subscribe enters a prefix. Advance calls wake at the first change that concerns it after each Poll.
func (x *Index) Subscribe(prefix string, wake func()) *Subscription {
	k, found := x.search(prefix)
	if !found {
		x.groups = slices.Insert(x.groups, k, &group{prefix: prefix})
	}
	s := &Subscription{group: x.groups[k], member: len(x.groups[k].members), wake: wake, polled: x.through}
	s.group.members = append(s.group.members, s)
	return s
}

// Unsubscribe ends a subscription.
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

// Poll returns what has happened since the last Poll.
func (x *Index) Poll(s *Subscription) Progress {
	p := Progress{Through: x.through, QuietAfter: s.polled, QuietThrough: x.through}
	if s.first != 0 {
		p.QuietThrough = s.first - 1
	}
	s.polled = x.through
	s.first = 0
	return p
}

// Advance reads the history up to the instance that the node has published.
func (x *Index) Advance(h *History, published core.Instance) {
	after, through := x.through, min(published, h.Through)
	if through <= after {
		return
	}
	x.through = through
	x.round++
	if len(x.groups) == 0 {
		return
	}
	if after < h.Base { // the missing changes may concern any watcher
		x.markBelow("", after+1)
		return
	}
	for _, r := range h.between(after, through) {
		for rest := r.changes; len(rest) > 0; {
			kind, key, _, size := watch.CutChange(rest)
			x.markAbove(key, r.instance)
			if kind == watch.DeletePrefix {
				x.markBelow(string(key), r.instance)
			}
			rest = rest[size:]
		}
	}
}

// markAbove marks the groups with whose prefix the key begins. All of them are prefixes of what the key
// has in common with the last group that doesn't sort behind it.
func (x *Index) markAbove(key []byte, i core.Instance) {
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
		if common == len(g.prefix) {
			x.mark(g, i)
		}
		groups = groups[:n-1]
		key = key[:common]
	}
}

// markBelow marks the groups whose prefix begins with the given one.
func (x *Index) markBelow(prefix string, i core.Instance) {
	for k, _ := x.search(prefix); k < len(x.groups) && strings.HasPrefix(x.groups[k].prefix, prefix); k++ {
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
