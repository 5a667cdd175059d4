package etcdsnapshot

import (
	"crypto/sha256"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// checksumSize is the length of the SHA-256 that follows the database. The length of a database is
// a multiple of sectorSize, so the length of a file shows whether it has a checksum.
const (
	checksumSize = sha256.Size
	sectorSize   = 512
)

// The buckets of a snapshot.
const (
	bucketKey            = "key"   // position -> mvccpb.KeyValue
	bucketLease          = "lease" // leaseKey -> leaseValue
	bucketMeta           = "meta"
	bucketAlarm          = "alarm"
	bucketCluster        = "cluster"
	bucketMembers        = "members" // hexadecimal ID -> Member as JSON
	bucketMembersRemoved = "members_removed"
	bucketAuth           = "auth"
	bucketUsers          = "authUsers" // name -> authpb.User
	bucketRoles          = "authRoles" // name -> authpb.Role
	// bucketOmitted exists only in the snapshots that a Writer produces, and etcd ignores it. Each of its keys is a
	// phrase that names a part of Arakoon's policy which etcd's buckets lack.
	bucketOmitted = "omittedByArakoon"
	// bucketPolicy is private like bucketOmitted. Under policyKey, it holds the encoding of Arakoon's whole policy.
	// Tokens and passwords appear in it only as hashes, from which no credential can be derived (see auth.Policy.Token).
	bucketPolicy = "policyOfArakoon"
)

// sortedBuckets lists all buckets in ascending order.
var sortedBuckets = []string{bucketAlarm, bucketAuth, bucketRoles, bucketUsers, bucketCluster,
	bucketKey, bucketLease, bucketMembers, bucketMembersRemoved, bucketMeta, bucketOmitted, bucketPolicy}

// authEnabledKey is the key in bucketAuth whose value is the byte 1 if authentication is enabled.
const authEnabledKey = "authEnabled"

// authRevisionKey is the key in bucketAuth that counts the changes of users and roles (u64, big-endian). A Writer
// omits it. etcd sets it to 1 at its first start, and increments it for every change except "auth enable".
const authRevisionKey = "authRevision"

// policyKey is the only key in bucketPolicy. It is missing if the policy is nil.
const policyKey = "policy"

// Keys of bucketMeta, whose values are positions. The two differ while a compaction is in progress.
const (
	metaScheduledCompaction = "scheduledCompactRev"
	metaFinishedCompaction  = "finishedCompactRev"
)

// metaConsistentIndex is the key of bucketMeta that holds the index of the last applied log entry (u64, big-endian).
const metaConsistentIndex = "consistent_index"

// metaSaved is a key of bucketMeta that only a Writer creates. It holds the revision of the snapshot and the time of
// its creation in Unix milliseconds (two u64, big-endian). etcd keeps the key while it changes the rest of the database.
const metaSaved = "savedByArakoon"

// A position identifies one change to one key. It is the key of an entry in bucketKey.
type position struct {
	revision  int64
	sub       int64 // distinguishes the changes of one revision
	tombstone bool  // the change is a deletion, and its KeyValue holds only the key
}

const (
	positionSize      = 17
	positionSeparator = '_'
	tombstoneMark     = 't'
)

// encode returns the bytes of p, which sort by revision and then by sub.
func (p position) encode() []byte {
	b := make([]byte, 0, positionSize+1)
	b = binary.BigEndian.AppendUint64(b, uint64(p.revision))
	b = append(b, positionSeparator)
	b = binary.BigEndian.AppendUint64(b, uint64(p.sub))
	if p.tombstone {
		b = append(b, tombstoneMark)
	}
	return b
}

// The field numbers of the protobuf message in bucketLease.
const (
	leaseFieldID  protowire.Number = 1
	leaseFieldTTL protowire.Number = 2
)

// leaseKey returns the key of a lease in bucketLease.
func leaseKey(id int64) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(id))
}

// leaseValue returns the value of a lease in bucketLease. The TTL is in seconds.
func leaseValue(id, ttl int64) []byte {
	b := protowire.AppendTag(nil, leaseFieldID, protowire.VarintType)
	b = protowire.AppendVarint(b, uint64(id))
	b = protowire.AppendTag(b, leaseFieldTTL, protowire.VarintType)
	return protowire.AppendVarint(b, uint64(ttl))
}
