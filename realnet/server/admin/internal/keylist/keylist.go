// Package keylist reads folders and keys of both key spaces for the key browser. A folder is a
// prefix that ends with a slash. The work per page is bounded, and a user learns nothing about the
// keys that it may not read, including the names of their folders.
//
// The file keylist.go reads the pages, space.go accesses the two key spaces, sizes.go finds the largest
// prefixes, and printable.go converts arbitrary bytes to displayable text.
package keylist

import (
	"errors"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Limits on the work done for one page.
const (
	maxRows = 50
	// maxKeyBytes limits the total size of the keys on a page. The key that exceeds the limit is
	// the last one included.
	maxKeyBytes   = 256 << 10
	maxValueBytes = 64 << 10 // longer values are not read for a listing
	maxSkipped    = 100_000  // maximum number of deleted entries to skip
	maxCrumbs     = 16       // maximum length of the result of Crumbs
)

// Limits on the keys in links. A byte can take three characters in a URL, and the admin port limits
// the size of a request.
const (
	maxFolderBytes = 1 << 10 // later slashes do not begin a folder
	maxStartBytes  = 2 << 10 // maximum length of Page.Next
	maxLinkBytes   = 4 << 10 // longer keys have no page of their own
)

// A Reader reads one view on behalf of a user. Its methods return a *command.Error with CodeDenied
// if the user lacks a role, and kvstore.ErrRevisionsOff if the etcd key space is not enabled.
type Reader struct {
	View *kvstore.View
	User string // command.Anonymous for an unauthenticated caller
	// Charge is called like the reserve function of kvstore.View.QueryWithin. If it returns false,
	// the Reader stops, and the caller must discard the result.
	Charge func(bytes int) bool
}

// A Page is a sequence of consecutive keys and folders that share a prefix.
type Page struct {
	Rows []Row
	Next string // start of the next page, or "" on the last page
}

// A Row is a folder, or a key with the beginning of its value.
type Row struct {
	Name   string // the part of the key after the page's folder, converted by Printable
	Path   string // the whole key or the folder's prefix, or "" if TooLong is true
	Folder bool
	// The following fields apply only to keys.
	TooLong bool   // true if the key does not fit in a link
	Value   string // converted by Printable
	Size    int64  // see Entry.Size
	Unread  bool   // true if the value was too large to read
}

// Prefixes returns the prefixes on which a user has a role, sorted, without those that lie within
// another. The user can read all of them, because every role includes read access.
func Prefixes(p *auth.Policy, user string) []string {
	var prefixes []string
	for _, u := range p.Users(user) {
		if u.Name == user {
			for _, g := range u.Grants {
				prefixes = append(prefixes, g.Prefix)
			}
		}
	}
	slices.Sort(prefixes)
	var outermost []string
	for _, prefix := range prefixes {
		if len(outermost) == 0 || !strings.HasPrefix(prefix, outermost[len(outermost)-1]) {
			outermost = append(outermost, prefix)
		}
	}
	return outermost
}

// readable returns the disjoint prefixes that cover the user's keys with the given prefix, sorted.
func (r Reader) readable(prefix string) ([]string, error) {
	policy := r.View.Policy()
	denied := policy.Require(r.User, command.Grant{Role: command.RoleRead, Prefix: prefix})
	if denied == nil {
		return []string{prefix}, nil
	}
	within := slices.DeleteFunc(Prefixes(policy, r.User), func(granted string) bool { return !strings.HasPrefix(granted, prefix) })
	if len(within) == 0 {
		return nil, denied
	}
	return within, nil
}

func (r Reader) source(space Space) source {
	if space == Etcd {
		return etcdSource{r.View, r.User}
	}
	return nativeSource{r.View, r.User}
}

// List returns the page of keys and folders with the given prefix that begins at the key start.
func (r Reader) List(space Space, prefix, start string) (Page, error) {
	readable, err := r.readable(prefix)
	if err != nil {
		return Page{}, err
	}
	l := lister{source: r.source(space), charge: r.Charge, readable: readable}
	return l.page(prefix, start)
}

// HasKeys reports whether the user can read a key with the given prefix. It returns false if the
// search fails.
func (r Reader) HasKeys(space Space, prefix string) bool {
	readable, _ := r.readable(prefix) // empty after an error
	l := lister{source: r.source(space), charge: r.Charge, readable: readable}
	_, err := l.seek("")
	return err == nil
}

// Exists reports whether a key exists and the user can read it. It returns false if the search fails.
func (r Reader) Exists(space Space, key string) bool {
	l := lister{source: r.source(space), charge: r.Charge, readable: []string{key}}
	first, err := l.seek(key)
	return err == nil && first == key
}

// Get returns the entry of a key with its whole value, or ErrNotFound. The value remains valid after
// the view has been released.
func (r Reader) Get(space Space, key string) (Entry, error) {
	e, err := r.source(space).get(key, r.Charge)
	if err != nil || e.Lease == 0 {
		return e, err
	}
	lease, err := mvcc.ReadLease(r.View.MVCC(), int64(e.Lease))
	e.LeaseTTL = lease.TTL
	return e, err
}

// A lister reads one page. It seeks once for each row, so the size of a folder does not matter.
type lister struct {
	source   source
	charge   func(bytes int) bool
	readable []string // the prefixes that remain to be searched, sorted

	keyBytes, skipped int // key bytes found and deleted entries skipped so far
	exhausted         bool
}

var errSkipped = errors.New("too many keys in this range were deleted recently: use a longer prefix, or try again after the next checkpoint")

func (l *lister) page(prefix, start string) (Page, error) {
	var p Page
	from := command.Including(start)
	for from.Some {
		key, err := l.seek(from.Key)
		switch {
		case errors.Is(err, ErrNotFound):
			return p, nil
		case l.exhausted && len(p.Rows) > 0, err == nil && len(p.Rows) == maxRows:
			p.Next = fitStart(from.Key)
			return p, nil
		case err != nil:
			return Page{}, err
		}
		row, err := l.row(prefix, key)
		if err != nil {
			return Page{}, err
		}
		p.Rows = append(p.Rows, row)
		if row.Folder {
			_, from = command.PrefixBounds(row.Path)
		} else {
			from = command.Including(key + "\x00")
		}
	}
	return p, nil
}

// seek returns the smallest readable key that is not less than from, or ErrNotFound. The argument
// must not decrease from one call to the next.
func (l *lister) seek(from string) (string, error) {
	for ; len(l.readable) > 0; l.readable = l.readable[1:] {
		key, err := l.source.first(l.readable[0], from, l.reserve)
		if l.exhausted {
			return "", errSkipped
		}
		if !errors.Is(err, ErrNotFound) {
			return key, err
		}
		l.exhausted = !l.charge(0) // a user can have thousands of prefixes without keys
	}
	return "", ErrNotFound
}

func (l *lister) reserve(bytes int) bool {
	l.exhausted = l.exhausted || l.keyBytes > maxKeyBytes || l.skipped >= maxSkipped || !l.charge(bytes)
	if bytes == kvstore.ReserveLongScan {
		l.skipped += kvstore.LongScanEntries
	} else {
		l.keyBytes += bytes
	}
	return !l.exhausted
}

// row returns the row that represents key on the page of prefix.
func (l *lister) row(prefix, key string) (Row, error) {
	nameAt := strings.LastIndexByte(prefix, '/') + 1
	if slash := strings.IndexByte(key[len(prefix):], '/'); slash >= 0 && len(prefix)+slash < maxFolderBytes {
		folder := strings.Clone(key[:len(prefix)+slash+1]) // the key may be much longer
		return Row{Name: Printable(folder[nameAt:]), Path: folder, Folder: true}, nil
	}
	row := Row{Name: Printable(key[nameAt:]), TooLong: len(key) > maxLinkBytes}
	if !row.TooLong {
		row.Path = key
	}
	e, err := l.source.get(key, func(bytes int) bool {
		row.Size = int64(bytes)
		row.Unread = bytes > maxValueBytes
		return !row.Unread && l.charge(bytes)
	})
	if row.Unread {
		return row, nil
	}
	row.Size = e.Size
	row.Value = Printable(string(e.Value))
	return row, err
}

// fitStart shortens the start of the next page so that it fits in a URL. The next page then skips
// all keys that share the first maxStartBytes bytes.
func fitStart(start string) string {
	if len(start) <= maxStartBytes {
		return start
	}
	_, end := command.PrefixBounds(start[:maxStartBytes])
	return end.Key
}

// Crumbs returns the folders that contain a key or prefix, outermost first, and the rest of the path
// after them. The first crumb stands for several folders if the path is very deep.
func Crumbs(path string) (crumbs []Row, rest string) {
	var ends []int
	for i := range min(len(path), maxFolderBytes) {
		if path[i] == '/' {
			ends = append(ends, i+1)
		}
	}
	begin := 0
	for _, end := range ends[max(len(ends)-maxCrumbs, 0):] {
		crumbs = append(crumbs, Row{Name: Printable(path[begin:end]), Path: path[:end], Folder: true})
		begin = end
	}
	return crumbs, path[begin:]
}
