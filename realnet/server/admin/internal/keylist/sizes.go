package keylist

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	// maxLargest is the number of prefixes that a Tally reports.
	maxLargest = 10
	// tallyStepKeys is the number of keys that one call of Reader.Measure visits.
	tallyStepKeys = 64 << 10
	// separators are the characters with which a reported prefix can end.
	separators = "/:_-.|"
)

// A PrefixSize is the live data that has a prefix.
type PrefixSize struct {
	Prefix []byte `json:"prefix"` // may be a whole key
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"` // see kvstore.View.EachSize
}

// A Tally finds the largest prefixes of one key space, in one pass over its keys and with bounded memory. A prefix
// is omitted if a longer one has the same keys. The caller sets Space and Total.Prefix, and then calls Reader.Measure
// until Done is true.
type Tally struct {
	Space   Space        `json:"space"`
	Total   PrefixSize   `json:"total"`
	Largest []PrefixSize `json:"largest"` // the prefixes within Total.Prefix, largest first
	Done    bool         `json:"-"`

	next     string // first key of the next step
	previous string // the latest key that was counted
	// The field open holds the prefixes of that key that later keys may still share, shortest first. Each element
	// counts only the keys that no later element counts.
	open []openPrefix
}

type openPrefix struct {
	length      int
	keys, bytes int64
}

// Measure adds the next keys to t. Each call may use a newer view, and continues where the previous one has stopped.
// The user must be allowed to read all keys with the prefix. Charge is called with 0 for each key.
func (r Reader) Measure(t *Tally) error {
	prefix := string(t.Total.Prefix)
	if err := r.mayReadAll(t.Space, prefix); err != nil {
		return err
	}
	t.Done = true
	visited := 0
	err := r.View.EachSize(t.Space == Etcd, prefix, t.next, func(key string, bytes int64) bool {
		visited++
		if visited > tallyStepKeys || !r.Charge(0) {
			t.next = key
			t.Done = false
			return false
		}
		t.add(key, bytes)
		return true
	})
	if t.Done {
		t.closeLongerThan(len(prefix))
		t.Largest = slices.DeleteFunc(t.Largest, func(p PrefixSize) bool { return p.Keys == 1 && t.Percent(p) == 0 })
	}
	return err
}

func (r Reader) mayReadAll(space Space, prefix string) error {
	if space == Native {
		return r.View.Policy().Require(r.User, command.Grant{Role: command.RoleRead, Prefix: prefix})
	}
	_, end := command.PrefixBounds(prefix)
	return r.View.Policy().RequireEtcd(r.User, command.RoleRead, max(prefix, "\x00"), cmp.Or(end.Key, mvcc.NoEnd))
}

func (t *Tally) add(key string, bytes int64) {
	common := 0
	for common < min(len(key), len(t.previous), maxFolderBytes) && key[common] == t.previous[common] {
		common++
	}
	t.closeLongerThan(strings.LastIndexAny(key[:common], separators) + 1)
	t.previous = key
	t.open = append(t.open, openPrefix{length: len(key), keys: 1, bytes: bytes})
	t.Total.Keys++
	t.Total.Bytes += bytes
}

// closeLongerThan ranks the open prefixes that are longer than length, and adds their keys to the prefix of that length.
func (t *Tally) closeLongerThan(length int) {
	var sum openPrefix
	for len(t.open) > 0 && t.open[len(t.open)-1].length >= length {
		p := t.open[len(t.open)-1]
		t.open = t.open[:len(t.open)-1]
		sum.keys += p.keys
		sum.bytes += p.bytes
		if p.length > max(length, len(t.Total.Prefix)) {
			t.rank(t.previous[:p.length], sum)
		}
	}
	sum.length = length
	t.open = append(t.open, sum)
}

func (t *Tally) rank(prefix string, size openPrefix) {
	at := len(t.Largest)
	for at > 0 && t.Largest[at-1].Bytes < size.bytes {
		at--
	}
	if at < maxLargest {
		ranked := PrefixSize{Prefix: []byte(prefix[:min(len(prefix), maxFolderBytes)]), Keys: size.keys, Bytes: size.bytes}
		t.Largest = slices.Insert(t.Largest[:min(len(t.Largest), maxLargest-1)], at, ranked)
	}
}

// Rows returns t.Total, followed by t.Largest.
func (t *Tally) Rows() []PrefixSize { return append([]PrefixSize{t.Total}, t.Largest...) }

// Percent returns the share of p in t.Total.
func (t *Tally) Percent(p PrefixSize) int64 { return p.Bytes * 100 / max(t.Total.Bytes, 1) }
