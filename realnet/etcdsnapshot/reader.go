package etcdsnapshot

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The errors for a file that cannot be restored. Their texts are phrases that follow the file's name.
var (
	// ErrDamaged is wrapped by the errors for a file that etcd cannot have written.
	ErrDamaged = errors.New("is a damaged etcd snapshot")
	// ErrNoChecksum is returned for a bare database, such as member/snap/db in etcd's data directory.
	ErrNoChecksum = errors.New("is a bbolt database without the checksum of an etcd snapshot")
	// ErrOverLimit is wrapped by the errors for data that the MVCC store or a policy cannot hold.
	ErrOverLimit = errors.New("exceeds a limit of Arakoon")
)

// damageError wraps ErrDamaged.
type damageError struct {
	reason string
	bare   bool // the file is a bare database instead of a snapshot
}

// Error implements error.
func (e damageError) Error() string {
	if e.bare {
		return "is a damaged etcd database: " + e.reason
	}
	return ErrDamaged.Error() + ": " + e.reason
}

// Unwrap returns ErrDamaged.
func (e damageError) Unwrap() error { return ErrDamaged }

func damaged(format string, args ...any) error {
	return damageError{reason: fmt.Sprintf(format, args...)}
}

// inDatabase rewords an error for a bare database.
func inDatabase(err error) error {
	if damage, ok := err.(damageError); ok {
		damage.bare = true
		return damage
	}
	return err
}

func overLimit(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrOverLimit, fmt.Sprintf(format, args...))
}

var errModified = damaged("it was modified while it was being read")

// readError converts the error of a read that should have been within the file.
func readError(err error) error {
	if err == io.EOF {
		return errModified
	}
	return err
}

// Contents describes a snapshot or a bare database.
type Contents struct {
	Revision int64
	// SavedAt is the time at which a Writer saved the key space. It is zero if etcd has saved or changed the keys, but
	// survives "etcdutl snapshot restore", even with --bump-revision.
	SavedAt time.Time
	Keys    int64 // number of keys that exist at Revision
	Bytes   int64 // total size of these keys and their values
	Leases  int64
	// Policy holds the users and roles, and is enforced if etcd has authentication enabled. It is nil if there are none.
	Policy *auth.Policy
	// OwnPolicy is the complete policy that a Writer has saved, and should be restored instead of Policy. It is nil if
	// the file has none that is readable, or if etcd has changed its users, its roles or their enforcement since then.
	// If it is not nil, Policy lacks the users and roles that exceed its limits in etcd's form.
	OwnPolicy *auth.Policy
	// Checksum covers the keys, their values and revisions, the leases, and Policy apart from its hashes. It does not
	// depend on the history or on the layout of the file, so it is equal for all members that have applied the same updates.
	Checksum uint32
	// Orphans lists the keys that are attached to a lease which the snapshot lacks. Such keys never
	// expire in etcd, so Save passes them on without a lease.
	Orphans Names
	// Oversized lists the keys whose put would exceed mvcc.DefaultRequestBytes. OversizedBytes is the size
	// of the largest of these puts.
	Oversized      Names
	OversizedBytes int64

	// The remaining fields describe the data that Save leaves out.

	History int64    // number of earlier versions and deletions
	Omitted Names    // phrases for the parts of Arakoon's policy that only OwnPolicy has
	Members []Member // sorted by ID
	Alarms  Names    // the type of each active alarm, such as AlarmCorrupt
	// Applied is etcd's consistent index, or 0 if the file has none. The data includes the effects of all
	// log entries up to this index.
	Applied uint64
}

// Member describes a member of an etcd cluster.
type Member struct {
	ID       uint64   `json:"id"`
	Name     string   `json:"name"` // empty if the member was added but has never started
	PeerURLs []string `json:"peerURLs"`
	Learner  bool     `json:"isLearner"`
}

// These limits bound the memory for Contents.Members.
const (
	maxMembers     = 1024
	maxMemberBytes = 16 << 10
)

// AlarmCorrupt is the alarm that etcd raises when the data of its members differ.
const AlarmCorrupt = "CORRUPT"

// Names is a list of which only the beginning is kept.
type Names struct {
	Count int64
	First []string // at most maxNames names, each cut to maxNameBytes
}

const (
	maxNames     = 100
	maxNameBytes = 256
)

func (n *Names) add(name []byte) {
	n.Count++
	if len(n.First) < maxNames {
		n.First = append(n.First, string(name[:min(len(name), maxNameBytes)]))
	}
}

// Snapshot is a snapshot file or a bare database that has passed all checks. It is not safe for concurrent use.
type Snapshot struct {
	Contents

	db         *database
	buckets    map[string]extent
	leases     map[int64]leaseUse
	batchBytes int
	bare       bool
	enforced   bool  // etcd has authentication enabled
	lastChange int64 // Revision without the bumps that follow the last change
}

// leaseUse counts the keys that are attached to a lease, and their bytes.
type leaseUse struct{ keys, bytes int64 }

// Read checks the whole snapshot in file, which has the given size. It accepts any input, writes
// nothing, and uses a bounded amount of memory. The file must remain open while the result is in use.
//
// The error wraps ErrDamaged, ErrNoChecksum or ErrOverLimit, or is an error of file.
func Read(file io.ReaderAt, size int64) (*Snapshot, error) {
	return read(file, size, defaultBatchBytes)
}

func read(file io.ReaderAt, size int64, batchBytes int) (*Snapshot, error) {
	db, err := openDatabase(file, size)
	if err != nil {
		return nil, err
	}
	if err := verifyChecksum(file, size); err != nil {
		return nil, err
	}
	return readContents(db, batchBytes)
}

// ReadDatabase is like Read for the bare database member/snap/db, which has no checksum. No process may be
// writing the file. Damage within a key or a value cannot be detected.
//
// The error wraps ErrDamaged or ErrOverLimit, or is an error of file.
func ReadDatabase(file io.ReaderAt, size int64) (*Snapshot, error) {
	db, err := recoverDatabase(file, size)
	if err != nil {
		return nil, inDatabase(err)
	}
	s, err := readContents(db, defaultBatchBytes)
	if err != nil {
		return nil, inDatabase(err)
	}
	s.bare = true
	return s, nil
}

func readContents(db *database, batchBytes int) (*Snapshot, error) {
	s := &Snapshot{db: db, buckets: map[string]extent{}, leases: map[int64]leaseUse{}, batchBytes: batchBytes}
	steps := []func() error{s.findBuckets, s.readLeases, s.countKeys, s.readCompaction, s.readSavedAt,
		s.readApplied, s.readOwnPolicy, s.readAuthState, s.readRoles, s.readUsers, s.enforce, s.readOmitted,
		s.readMembers, s.readAlarms}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func verifyChecksum(file io.ReaderAt, size int64) error {
	switch size % sectorSize {
	case checksumSize:
	case 0:
		return ErrNoChecksum
	default:
		return damaged("it is truncated or has trailing bytes, because a snapshot cannot have %d bytes", size)
	}
	hash := sha256.New()
	if _, err := io.CopyBuffer(hash, io.NewSectionReader(file, 0, size-checksumSize), make([]byte, readAhead)); err != nil {
		return err
	}
	var stored [checksumSize]byte
	if n, err := file.ReadAt(stored[:], size-checksumSize); n < checksumSize {
		return readError(err)
	}
	if !bytes.Equal(hash.Sum(nil), stored[:]) {
		return damaged("its SHA-256 checksum does not match")
	}
	return nil
}

func (s *Snapshot) findBuckets() error {
	err := s.db.eachBucket(func(e element) error {
		if !e.isBucket {
			return damaged("%.40q is not a bucket", e.key)
		}
		switch name := string(e.key); name {
		case bucketKey, bucketLease, bucketMeta, bucketAlarm, bucketMembers, bucketAuth, bucketUsers, bucketRoles,
			bucketOmitted, bucketPolicy:
			s.buckets[name] = e.value
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, name := range []string{bucketKey, bucketLease, bucketMeta} {
		if _, found := s.buckets[name]; !found {
			return damaged("it has no bucket %q", name)
		}
	}
	return nil
}

// each calls visit for each entry of the named bucket, if that bucket exists.
func (s *Snapshot) each(name string, visit func(element) error) error {
	bucket, found := s.buckets[name]
	if !found {
		return nil
	}
	return s.db.each(bucket, func(e element) error {
		if e.isBucket {
			return damaged("bucket %q contains another bucket", name)
		}
		return visit(e)
	})
}

func (s *Snapshot) eachLease(visit func(mvcc.Lease) error) error {
	return s.each(bucketLease, func(e element) error {
		l, err := s.db.readLease(e)
		if err != nil {
			return err
		}
		return visit(l)
	})
}

func (s *Snapshot) readLeases() error {
	return s.eachLease(func(l mvcc.Lease) error {
		s.Leases++
		s.Checksum = checksum(s.Checksum, l.ID, l.TTL)
		if s.Leases > mvcc.MaxLeases {
			return overLimit("it has more than %d leases", mvcc.MaxLeases)
		}
		s.leases[l.ID] = leaseUse{}
		return nil
	})
}

// putOverhead is the most that etcd's PutRequest adds to its key and value, in bytes.
const putOverhead = 24

func (s *Snapshot) countKeys() error {
	history, err := s.eachLiveKey(func(key []byte, r *record) error {
		size := int64(len(key)) + int64(r.valueSize)
		s.Keys++
		s.Checksum = checksum(s.Checksum, int64(crc32.ChecksumIEEE(key)), int64(r.checksum), r.revision, r.lease)
		s.Bytes += size
		if put := size + putOverhead; put > mvcc.DefaultRequestBytes {
			s.Oversized.add(key)
			s.OversizedBytes = max(s.OversizedBytes, put)
		}
		if r.lease == 0 {
			return nil
		}
		use, found := s.leases[r.lease]
		if !found {
			s.Orphans.add(key)
			return nil
		}
		use.keys++
		use.bytes += size
		if use.keys > mvcc.MaxLeaseKeys || use.bytes > mvcc.MaxLeaseBytes {
			return overLimit("more than %d keys or %d bytes are attached to lease %x", mvcc.MaxLeaseKeys, mvcc.MaxLeaseBytes, r.lease)
		}
		s.leases[r.lease] = use
		return nil
	})
	s.Revision = max(1, history.last)
	s.lastChange = max(1, history.beforeBump)
	s.History = history.changes - s.Keys
	return err
}

// readCompaction raises the revision to that of the last compaction, which may have removed the
// entries of the last revisions. A compaction that has not finished counts too. It cannot bring back a
// deleted key, because it removes the entries of a key from the oldest to the newest.
func (s *Snapshot) readCompaction() error {
	return s.each(bucketMeta, func(e element) error {
		if name := string(e.key); name != metaScheduledCompaction && name != metaFinishedCompaction {
			return nil
		}
		value, err := s.db.readSmall(e)
		if err != nil {
			return err
		}
		p, err := decodePosition(value)
		if p.revision > s.Revision {
			s.Revision = p.revision
			s.lastChange = p.revision
		}
		return err
	})
}

func (s *Snapshot) readSavedAt() error {
	return s.each(bucketMeta, func(e element) error {
		if string(e.key) != metaSaved || e.value.size != 16 {
			return nil
		}
		value, err := s.db.readSmall(e)
		if err == nil && int64(binary.BigEndian.Uint64(value)) == s.lastChange {
			s.SavedAt = time.UnixMilli(int64(binary.BigEndian.Uint64(value[8:])))
		}
		return err
	})
}

func (s *Snapshot) readApplied() error {
	return s.each(bucketMeta, func(e element) error {
		if string(e.key) != metaConsistentIndex {
			return nil
		}
		if e.value.size != 8 {
			return damaged("its consistent index has %d bytes", e.value.size)
		}
		value, err := s.db.readSmall(e)
		if err == nil {
			s.Applied = binary.BigEndian.Uint64(value)
		}
		return err
	})
}

func (s *Snapshot) readOmitted() error {
	return s.each(bucketOmitted, func(e element) error {
		s.Omitted.add(e.key)
		return nil
	})
}

func (s *Snapshot) readMembers() error {
	err := s.each(bucketMembers, func(e element) error {
		if len(s.Members) == maxMembers || e.value.size > maxMemberBytes {
			return overLimit("it has more than %d members, or a member of more than %d bytes", maxMembers, maxMemberBytes)
		}
		value, err := s.db.read(e.value, 0)
		if err != nil {
			return err
		}
		var m Member
		if json.Unmarshal(value, &m) != nil || string(e.key) != fmt.Sprintf("%x", m.ID) {
			return damaged("the entry of member %.40q is malformed", e.key)
		}
		s.Members = append(s.Members, m)
		return nil
	})
	slices.SortFunc(s.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return err
}

func (s *Snapshot) readAlarms() error {
	return s.each(bucketAlarm, func(e element) error {
		s.Alarms.add([]byte(alarmType(e.key)))
		return nil
	})
}

// alarmType returns the type of the alarm in an encoded etcdserverpb.AlarmMember.
func alarmType(encoded []byte) string {
	const typeField, noSpace, corrupt = 2, 1, 2
	var m message
	m.decode(encoded) // a malformed alarm has an unknown type
	switch m.integers[typeField] {
	case noSpace:
		return "NOSPACE"
	case corrupt:
		return AlarmCorrupt
	}
	return "UNKNOWN"
}

// Save passes the revision, then all leases, and then all keys in ascending order to a Saver. It returns
// the first error of the Saver or the file.
func (s *Snapshot) Save(to mvcc.Saver) error {
	if s.bare {
		return inDatabase(s.save(to))
	}
	return s.save(to)
}

func (s *Snapshot) save(to mvcc.Saver) error {
	if err := to.Revision(s.Revision); err != nil {
		return err
	}
	if err := s.eachLease(to.Lease); err != nil {
		return err
	}
	_, err := s.eachLiveKey(func(key []byte, r *record) error {
		c, err := s.db.readChange(position{revision: r.revision}, extent{r.offset, int64(r.size)})
		if err != nil {
			return err
		}
		if _, found := s.leases[c.lease]; !found {
			c.lease = 0
		}
		return to.Entry(mvcc.Entry{Key: string(key), Value: c.value, CreateRevision: c.created, ModRevision: c.revision, Version: c.version, Lease: c.lease})
	})
	return err
}
