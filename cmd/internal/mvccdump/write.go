// Package mvccdump writes the MVCC store (the etcd key space) as lines of a dump (write.go), and
// parses those lines (read.go). The lines contain no tab, so they cannot be
// confused with entries of the native key space:
//
//	etcd revision REVISION
//	etcd lease ID SECONDS ["OWNER"]
//	etcd key "KEY" "VALUE" CREATE_REVISION MOD_REVISION VERSION LEASE
package mvccdump

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	linePrefix     = "etcd "
	revisionPrefix = linePrefix + "revision "
	leasePrefix    = linePrefix + "lease "
	keyPrefix      = linePrefix + "key "
)

// Write calls line for each dump line of an MVCC store. The lines have no trailing newline. A store
// that was never used produces no lines.
func Write(walk mvcc.Walk, line func(string) error) error { return mvcc.Save(walk, writer(line)) }

type writer func(string) error

// Revision implements mvcc.Saver.
func (w writer) Revision(revision int64) error { return w(fmt.Sprint(revisionPrefix, revision)) }

// Lease implements mvcc.Saver.
func (w writer) Lease(l mvcc.Lease) error {
	line := fmt.Sprint(leasePrefix, l.ID, l.TTL)
	if l.Owner != "" {
		line = fmt.Sprintf("%s %q", line, l.Owner)
	}
	return w(line)
}

// Entry implements mvcc.Saver.
func (w writer) Entry(e mvcc.Entry) error { return w(KeyLine(e)) }

// KeyLine returns the dump line of a key, without a trailing newline.
func KeyLine(e mvcc.Entry) string {
	return fmt.Sprintf("%s%q %q %d %d %d %d", keyPrefix, e.Key, e.Value, e.CreateRevision, e.ModRevision, e.Version, e.Lease)
}
