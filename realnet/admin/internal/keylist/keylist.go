// Package keylist reads pages of keys for the key browser. The work per page is bounded. Queries
// run on behalf of a user, so the store enforces that user's roles.
//
// The file keylist.go reads the pages, and printable.go converts arbitrary bytes to displayable
// text.
package keylist

import (
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Limits on the work done for one page.
const (
	maxRows = 50
	// maxKeyBytes limits the total size of the keys on a page. The key that exceeds the limit is
	// the last one included.
	maxKeyBytes   = 256 << 10
	maxValueBytes = 64 << 10 // longer values are not read
	maxSkipped    = 100_000  // maximum number of deleted entries to skip
	maxStartBytes = 1 << 10  // maximum length of Page.Next, which must fit in a URL
)

// View is the subset of kvstore.View's methods that this package uses. Its queries are subject to
// the access policy.
type View interface {
	Policy() *auth.Policy
	QueryWithin(q command.Query, reserve func(bytes int) bool) command.QueryResult
}

// A Request selects a page of keys.
type Request struct {
	User string // command.Anonymous for an unauthenticated caller
	// Prefix selects the keys to list. If it is empty, the first prefix on which the user has a
	// role is used, or all keys if there is no such prefix.
	Prefix string
	Start  string // inclusive lower bound for the keys on the page
}

// A Page is a sequence of consecutive keys that share a prefix.
type Page struct {
	Prefix   string
	Prefixes []string // prefixes on which the user has a role
	Rows     []Row
	Next     string // Request.Start for the next page, or "" on the last page
}

// A Row holds one key and the beginning of its value.
type Row struct {
	Key, Value string // escaped and truncated by Printable
	Size       int64  // length of the value in bytes
	Unread     bool   // true if the value was too large to read
}

// Prefixes returns the prefixes on which a user has a role. The user can read all of them, because
// every role includes read access.
func Prefixes(p *auth.Policy, user string) (prefixes []string) {
	for _, u := range p.Users(user) {
		if u.Name == user {
			for _, g := range u.Grants {
				prefixes = append(prefixes, g.Prefix)
			}
		}
	}
	return prefixes
}

// Read returns the requested page of keys. If the store rejects a query, the error is a
// *command.Error. After any error, only the page's Prefix and Prefixes are set.
func Read(v View, r Request) (Page, error) {
	p := Page{Prefix: r.Prefix, Prefixes: Prefixes(v.Policy(), r.User)}
	if p.Prefix == "" && len(p.Prefixes) > 0 {
		p.Prefix = p.Prefixes[0]
	}
	keys, more, err := listKeys(v, r.User, p.Prefix, r.Start)
	if err != nil {
		return p, err
	}
	rows := make([]Row, len(keys))
	for i, key := range keys {
		if rows[i], err = readRow(v, r.User, key); err != nil {
			return p, err
		}
	}
	p.Rows = rows
	if more {
		p.Next = startAfter(keys[len(keys)-1])
	}
	return p, nil
}

var errSkipped = errors.New("too many keys in this range were deleted recently: use a longer prefix, or try again after the next checkpoint")

// listKeys returns the keys of a page. If it succeeds and more is true, keys is not empty.
func listKeys(v View, user, prefix, start string) (keys []string, more bool, err error) {
	_, last := command.PrefixBounds(prefix)
	var b budget
	q := command.Range{First: command.Including(max(prefix, start)), Last: last, Max: maxRows + 1}
	a, err := query(v, user, q, b.reserve)
	if err == nil && b.exhausted && len(a.Keys) == 0 {
		err = errSkipped
	}
	return a.Keys[:min(len(a.Keys), maxRows)], b.exhausted || len(a.Keys) > maxRows, err
}

// budget tracks the key bytes returned and the deleted entries skipped while listing one page.
type budget struct {
	bytes, skipped int
	exhausted      bool
}

func (b *budget) reserve(bytes int) bool {
	b.exhausted = b.bytes > maxKeyBytes || b.skipped >= maxSkipped
	if bytes == kvstore.ReserveLongScan {
		b.skipped += kvstore.LongScanEntries
	} else {
		b.bytes += bytes
	}
	return !b.exhausted
}

func readRow(v View, user, key string) (Row, error) {
	row := Row{Key: Printable(key)}
	a, err := query(v, user, command.Get{Key: key}, func(bytes int) bool {
		row.Size = int64(bytes)
		row.Unread = bytes > maxValueBytes
		return !row.Unread
	})
	row.Value = Printable(string(a.Value))
	return row, err
}

func query(v View, user string, q command.Query, reserve func(bytes int) bool) (command.QueryResult, error) {
	a := v.QueryWithin(command.QueryAs{User: user, Query: q}, reserve)
	if a.Code != command.CodeOK {
		return a, &command.Error{Code: a.Code, Message: a.Message}
	}
	return a, nil
}

// startAfter returns the start key of the page that follows key. If key is too long to fit in a
// URL, the next page skips all keys that share its first maxStartBytes bytes.
func startAfter(key string) string {
	if len(key) < maxStartBytes {
		return key + "\x00"
	}
	_, end := command.PrefixBounds(key[:maxStartBytes])
	return end.Key
}
