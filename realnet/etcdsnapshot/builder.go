package etcdsnapshot

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

const (
	// transactionBytes is the approximate size of one transaction. bbolt keeps the entries and the pages
	// of a transaction in memory.
	transactionBytes = 4 << 20
	// batchEntryBytes is the memory that an entry of a transaction needs apart from its key and value.
	batchEntryBytes = 128
	// rewrittenEntries is the number of entries that bbolt keeps in one leaf regardless of their size.
	// A transaction that appends to the leaf writes them again.
	rewrittenEntries = 4
)

// builder writes the bbolt file of a snapshot. It is efficient only if the keys of each bucket are
// put in ascending order.
type builder struct {
	scratch Scratch
	file    *os.File // nil after finish or close
	size    int64    // length of the database after the last transaction

	batch   []batchEntry
	bytes   int // memory of batch
	largest int // length of the longest value so far
}

type batchEntry struct {
	bucket     string
	key, value []byte
}

func newBuilder(scratch Scratch) (*builder, error) {
	file, err := scratch.Create()
	if err != nil {
		return nil, err
	}
	return &builder{scratch: scratch, file: file}, nil
}

// put adds an entry to a bucket. It retains key, but not value.
func (b *builder) put(bucket string, key, value []byte) error {
	b.batch = append(b.batch, batchEntry{bucket, key, bytes.Clone(value)})
	b.bytes += len(key) + len(value) + batchEntryBytes
	b.largest = max(b.largest, len(value))
	if b.bytes < transactionBytes {
		return nil
	}
	return b.commit()
}

// commit writes the batch in one transaction.
//
// Each transaction opens the database again, because the pages that bbolt has read through its
// memory mapping stay resident until it is closed. The sync keeps unwritten pages from accumulating
// in the kernel, where they would count against the node's memory limit and delay the syncs of its log.
func (b *builder) commit() error {
	// A leaf may fill only half of its pages.
	if err := b.scratch.Reserve(int64(2*b.bytes + rewrittenEntries*b.largest)); err != nil {
		return err
	}
	db, err := bolt.Open(b.file.Name(), 0, &bolt.Options{NoSync: true, NoGrowSync: true, OpenFile: b.duplicateFile})
	if err != nil {
		return err
	}
	err = db.Update(b.putBatch)
	if err == nil {
		err = db.View(func(tx *bolt.Tx) error {
			b.size = tx.Size()
			return nil
		})
	}
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	clear(b.batch)
	b.batch = b.batch[:0]
	b.bytes = 0
	return b.file.Sync()
}

// duplicateFile gives bbolt a descriptor that it may close. The file has no name by which it could
// be opened.
func (b *builder) duplicateFile(name string, _ int, _ os.FileMode) (*os.File, error) {
	fd, err := unix.FcntlInt(b.file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

func (b *builder) putBatch(tx *bolt.Tx) error {
	buckets := map[string]*bolt.Bucket{}
	for _, name := range []string{bucketKey, bucketLease, bucketMeta, bucketAlarm, bucketCluster,
		bucketMembers, bucketMembersRemoved, bucketAuth, bucketUsers, bucketRoles} {
		bucket, err := tx.CreateBucketIfNotExists([]byte(name))
		if err != nil {
			return err
		}
		bucket.FillPercent = 1
		buckets[name] = bucket
	}
	for _, e := range b.batch {
		if err := buckets[e.bucket].Put(e.key, e.value); err != nil {
			return err
		}
	}
	return nil
}

// finish appends the checksum, and passes the ownership of the file to the caller.
func (b *builder) finish() (*os.File, error) {
	if err := b.commit(); err != nil {
		return nil, err
	}
	if err := b.file.Truncate(b.size); err != nil {
		return nil, err
	}
	sum := sha256.New()
	for offset := int64(0); offset < b.size; offset += transactionBytes {
		if err := b.scratch.Reserve(checksumSize); err != nil {
			return nil, err
		}
		if _, err := io.Copy(sum, io.NewSectionReader(b.file, offset, transactionBytes)); err != nil {
			return nil, err
		}
	}
	if _, err := b.file.WriteAt(sum.Sum(nil), b.size); err != nil {
		return nil, err
	}
	file := b.file
	b.file = nil
	return file, nil
}

func (b *builder) close() error { return closeOnce(&b.file) }

// closeOnce closes a file unless it is nil, and sets it to nil.
func closeOnce(file **os.File) error {
	f := *file
	if f == nil {
		return nil
	}
	*file = nil
	return f.Close()
}
