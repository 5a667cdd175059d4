package ocamlimport

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Content is the keys and values that a node held after instance Log.Last, and how they were found.
type Content struct {
	Store     ocaml.Store
	StoreKeys int64
	Log       ocaml.Replayed
	Updates   int64 // that were executed; a sequence is one
	Failed    int64 // those of them that failed, as they did in the old cluster

	Keys   int64
	Bytes  int64       // of keys and values
	Digest tree.Digest // the content digest, as nodes report it
	// SHA256 is in hex, and over each key and value in the order of the keys, each after its length in four bytes,
	// little-endian. Any client can compute it.
	SHA256 string

	options       Options
	state         *scratch
	tx            transaction
	newestFile    string
	repeatMatters bool // a dump may have a part of the next instance, which mustn't be executed twice
}

// Close gives the scratch file up.
func (c *Content) Close() { c.state.close() }

// Entries calls visit with every entry, ascending, until it fails. A value is valid until visit returns.
func (c *Content) Entries(ctx context.Context, visit func(key string, value []byte) error) error {
	for key, value := range c.state.ascend("") {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := visit(key, value); err != nil {
			return err
		}
	}
	return c.state.err
}

// sum computes the figures of the content, and finds entries that no cluster would take.
func (c *Content) sum(ctx context.Context) error {
	sum := newEntryHash()
	var buffer []byte
	err := c.Entries(ctx, func(key string, value []byte) error {
		if size := command.Size(command.Sequence{}) + command.Size(command.Set{Key: key, Value: value}); size > command.MaxUpdateBytes {
			return fmt.Errorf("key %.40q and its value need an update of %d bytes, and %d are allowed: delete it in the old cluster", key, size, command.MaxUpdateBytes)
		}
		var digest tree.Digest
		digest, buffer = tree.EntryDigest(buffer, key, value)
		c.Keys, c.Bytes, c.Digest = c.Keys+1, c.Bytes+int64(len(key)+len(value)), c.Digest.Add(digest)
		sum.writeEntry(key, value)
		c.options.Progress.tell(c.Keys, "counted %d keys", c.Keys)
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

// String is the sum in hex.
func (h entryHash) String() string { return hex.EncodeToString(h.Sum(nil)) }

// Warnings says in which ways the content may differ from the old cluster's, as far as the files can't tell.
func (c *Content) Warnings() (all []string) {
	warn := func(applies bool, format string, args ...any) {
		if applies {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	log := &c.Log
	toEnd := c.options.Last == ocaml.End
	warn(c.Store.LeftOpen, "%s was not closed: unless its node was killed, it is a copy of a file in use and can't be trusted", c.options.Store)
	warn(c.StoreKeys > 0 && c.Store.Next == 0, "%s has keys, and doesn't say of which instance: the log is replayed from its start", c.options.Store)
	warn(c.repeatMatters, "a dump doesn't say whether its store had a part of instance %d already. A head.db hasn't; "+
		"in place of a dump of NODE.db, give --store that file", c.Store.Next)
	warn(c.newestFile == "", "no log was given: updates after instance %d are missing", log.Last)
	warn(c.newestFile != "" && toEnd && filepath.Ext(c.newestFile) != ".tlog",
		"the newest log file, %s, is an archive, and a node always has a .tlog behind it: is a directory missing?", c.newestFile)
	warn(c.newestFile != "" && toEnd && log.Highest < log.Last, "the log ends before the store, which is at instance %d: are they of the same node?", log.Last)
	warn(log.Replaced > 0, "%d instances were written again with another value, first in %v. The newer value counts. "+
		"That is usual after a change of master; otherwise a number is damaged: compare the digest with another node's", log.Replaced, log.FirstReplaced)
	warn(toEnd && c.tx.wrote, "the last entry, instance %d, changes keys. It counts, since a client may have got its answer. "+
		"If another node has another value there, it may not have been chosen: --until %d leaves it out", log.Last, log.Last-1)
	warn(c.Store.Nursery || c.tx.nursery, "routing, interval and other keys of a nursery are left out")
	return all
}
