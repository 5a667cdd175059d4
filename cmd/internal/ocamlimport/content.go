package ocamlimport

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Content holds the keys and values that a node had after applying instance Log.Last, together with
// statistics about the replay that produced them.
type Content struct {
	Store     ocaml.Store
	StoreKeys int64
	Log       ocaml.Replayed
	Updates   int64 // number of updates executed, where a sequence counts as one
	Failed    int64 // number of replayed updates that failed, for example on an assertion

	Keys   int64
	Bytes  int64       // total size of the keys and values
	Digest tree.Digest // content digest, as reported by nodes
	// SHA256 is a hex-encoded hash that any client can reproduce. It covers all keys and values in
	// key order, each prefixed with its length as a 4-byte little-endian integer.
	SHA256 string

	options    Options
	state      orderedMap
	tx         transaction
	newestFile string
	// mayApplyTwice is true if the replay may have repeated a non-idempotent update. This can
	// happen when the replay starts from a dump, which may already include part of the next
	// instance.
	mayApplyTwice bool
}

// Close releases the scratch file.
func (c *Content) Close() { c.state.close() }

// Entries calls visit for each entry in ascending key order, and stops at the first error. The
// value is only valid until visit returns.
func (c *Content) Entries(ctx context.Context, visit func(key string, value []byte) error) error {
	for key, value := range c.state.ascend("") {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := visit(key, value); err != nil {
			return err
		}
	}
	return c.state.failure()
}

// sum computes the counts and digests of the content. It returns an error if an entry exceeds the
// maximum update size.
func (c *Content) sum(ctx context.Context) error {
	sum := newEntryHash()
	var buffer []byte
	err := c.Entries(ctx, func(key string, value []byte) error {
		if size := command.Size(command.Sequence{}) + command.Size(command.Set{Key: key, Value: value}); size > command.MaxUpdateBytes {
			return fmt.Errorf("key %.40q is too large to import with its value (%d bytes, limit %d). Next: delete the key in the old cluster", key, size, command.MaxUpdateBytes)
		}
		var digest tree.Digest
		digest, buffer = tree.EntryDigest(buffer, key, value)
		c.Keys++
		c.Bytes += int64(len(key) + len(value))
		c.Digest = c.Digest.Add(digest)
		sum.writeEntry(key, value)
		c.options.Progress.report(c.Keys, "counted %d keys", c.Keys)
		return nil
	})
	c.SHA256 = sum.String()
	return err
}

// entryHash computes Content.SHA256.
type entryHash struct{ hash.Hash }

func newEntryHash() entryHash { return entryHash{sha256.New()} }

func (h entryHash) writeEntry(key string, value []byte) {
	b := append(binary.LittleEndian.AppendUint32(nil, uint32(len(key))), key...)
	h.Write(binary.LittleEndian.AppendUint32(b, uint32(len(value))))
	h.Write(value)
}

// String returns the hash in hexadecimal.
func (h entryHash) String() string { return hex.EncodeToString(h.Sum(nil)) }

// Warnings describes the ways in which the content may differ from the old cluster's data, for
// reasons that cannot be verified from the input files.
func (c *Content) Warnings() (all []string) {
	warn := func(applies bool, format string, args ...any) {
		if applies {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	log := &c.Log
	toEnd := c.options.Last == ocaml.End
	warn(c.Store.LeftOpen, "%s was not closed: unless its node was killed, it was copied while in use and cannot be trusted", c.options.Store)
	warn(c.StoreKeys > 0 && c.Store.Next == 0, "%s has keys but records no instance: the log is replayed from its start", c.options.Store)
	warn(c.mayApplyTwice, "a dump does not record whether instance %d was partially applied. This cannot happen in head.db. "+
		"If this is a dump of NODE.db, pass that file to --store instead", c.Store.Next)
	warn(c.newestFile == "", "no log was given: updates after instance %d are missing", log.Last)
	warn(c.newestFile != "" && toEnd && filepath.Ext(c.newestFile) != ".tlog",
		"the newest log file, %s, is an archive, but a node's newest file is always a .tlog: is a directory missing?", c.newestFile)
	warn(c.newestFile != "" && toEnd && log.Highest < log.Last, "the log ends before the store, which is at instance %d: do they belong to the same node?", log.Last)
	warn(log.Replaced > 0, "%d instances were overwritten with a different value, first in %v. The newer value is used. "+
		"This is normal after a change of master. Otherwise an instance number is corrupt: compare the digest with another node's", log.Replaced, log.FirstReplaced)
	warn(toEnd && c.tx.wrote, "the last entry, instance %d, changes keys. It is included because it may have been acknowledged to a client. "+
		"If another node has a different value for this instance, it may not have been chosen: use --until %d to exclude it", log.Last, log.Last-1)
	warn(c.Store.Nursery || c.tx.nursery, "the routing, interval and other keys of a nursery are not imported")
	return all
}
