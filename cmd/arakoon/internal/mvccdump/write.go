// Package mvccdump has the lines of a dump that hold the keys of etcd's clients (write.go), and restores
// them into a cluster (load.go). They have no tab, so nothing takes them for plain entries:
//
//	etcd revision REVISION
//	etcd lease ID SECONDS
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

// Write calls line with each line for a revised key space, without its end. One that was never used has none.
func Write(walk mvcc.Walk, line func(string) error) error { return mvcc.Save(walk, writer(line)) }

type writer func(string) error

// Revision implements mvcc.Saved.
func (w writer) Revision(revision int64) error { return w(fmt.Sprint(revisionPrefix, revision)) }

// Lease implements mvcc.Saved.
func (w writer) Lease(l mvcc.Lease) error { return w(fmt.Sprint(leasePrefix, l.ID, l.TTL)) }

// Entry implements mvcc.Saved.
func (w writer) Entry(e mvcc.Entry) error {
	return w(fmt.Sprintf("%s%q %q %d %d %d %d", keyPrefix, e.Key, e.Value, e.CreateRevision, e.ModRevision, e.Version, e.Lease))
}
