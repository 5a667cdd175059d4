// Package keylist reads one page of keys for people to look through, with bounded work and in the name of
// a user: the store denies what that user's roles don't allow. keylist.go reads; printable.go turns any
// bytes into text.
package keylist

import (
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// What one page may cost.
const (
	maxRows       = 50
	maxKeyBytes   = 256 << 10 // of its keys together; the key that goes beyond it is the last
	maxValueBytes = 64 << 10  // a longer value isn't read
	maxSkipped    = 100_000   // deleted entries that are passed
	maxStartBytes = 1 << 10   // of Page.Next, which must fit into a URL
)

// View is the part of a kvstore.View that obeys its policy.
type View interface {
	Policy() *auth.Policy
	QueryWithin(q command.Query, reserve func(bytes int) bool) command.QueryResult
}

// Request says which page is wanted.
type Request struct {
	User   string // command.Anonymous for a caller without identity
	Prefix string // "": all keys, or else the first prefix that the user may read
	Start  string // the page has no keys below it
}

// Page is consecutive keys with a prefix.
type Page struct {
	Prefix   string
	Prefixes []string // that the user has roles on
	Rows     []Row
	Next     string // Request.Start of the following page; "": this is the last
}

// Row is one key with the beginning of its value.
type Row struct {
	Key, Value string // as Printable returns them
	Size       int64  // bytes of the value
	Unread     bool   // the value is too long to be read for a page
}

// Prefixes returns the prefixes that a user has a role on; each role allows reading.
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

// Read reads a page. A refusal of the store is a *command.Error; the page then has its prefixes only.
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
		p.Next = startBehind(keys[len(keys)-1])
	}
	return p, nil
}

var errSkipped = errors.New("too many keys were deleted here lately: try a longer prefix, or again after the next checkpoint")

// listKeys returns the keys of a page. If more may follow, there is at least one.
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

// budget is the work that a list of keys has taken.
type budget struct {
	bytes, skipped int
	exhausted      bool
}

func (b *budget) reserve(bytes int) bool {
	b.exhausted = b.bytes > maxKeyBytes || b.skipped >= maxSkipped
	if bytes == kvstore.Passing {
		b.skipped += kvstore.LongWalk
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

// startBehind returns the start of the page that follows a key. Behind a key that is too long for that,
// all keys with the same beginning are left out.
func startBehind(key string) string {
	if len(key) < maxStartBytes {
		return key + "\x00"
	}
	_, end := command.PrefixBounds(key[:maxStartBytes])
	return end.Key
}
