// Package etcdlimits computes the limits on one request to the etcd port. The port enforces them, and the
// node checks at its start that they fit in its memory.
package etcdlimits

import (
	"cmp"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Options holds the settings that limit a request to the etcd port, and derives the limits of its two
// protocols. A zero field selects etcd's default.
type Options struct {
	MaxTxnOps       int // the option etcd_max_txn_ops
	MaxRequestBytes int // the option etcd_max_request_bytes
}

// Operations returns the maximum length of each list in a transaction (see mvcc.CheckWithin).
func (l Options) Operations() int { return cmp.Or(l.MaxTxnOps, mvcc.DefaultOperations) }

// Steps returns the maximum total number of comparisons and operations in a transaction.
func (l Options) Steps() int { return mvcc.MaxSteps(l.Operations()) }

// UpdateBytes returns the maximum size of an update in protobuf's wire format.
func (l Options) UpdateBytes() int { return cmp.Or(l.MaxRequestBytes, mvcc.DefaultRequestBytes) }

// MessageBytes returns the maximum size of any request in protobuf's wire format. As in etcd, it is
// slightly above UpdateBytes, so that an update just over that limit gets etcd's error.
func (l Options) MessageBytes() int { return l.UpdateBytes() + 512<<10 }

// JSONBytes returns the size of the longest JSON request. It is enough for MessageBytes in base64.
func (l Options) JSONBytes() int { return l.MessageBytes() * 3 / 2 }

// JSONStructureBytes returns the memory for the objects and the nesting of a JSON request. It is enough
// for the longest and deepest transaction.
func (l Options) JSONStructureBytes() int64 { return 1<<20 + int64(l.Steps())<<10 }

// JSONCopies is the number of copies of a JSON request that exist while it is decoded: the text, the
// unquoted strings and their decoded bytes.
const JSONCopies = 3

// CheckMemory returns an error if a node with the given capacities could never admit the largest
// request. A request needs more memory as JSON than as gRPC.
func (l Options) CheckMemory(gate admission.Limits) error {
	needs := JSONCopies*int64(l.JSONBytes()) + l.JSONStructureBytes()
	has := admission.New(gate).MaxClaim(admission.Requests)
	if needs <= has {
		return nil
	}
	return fmt.Errorf("with etcd_max_request_bytes = %d and etcd_max_txn_ops = %d, one request can need %d MiB, but "+
		"this node's memory allows only %d MiB. Next: lower these options, or give the node more memory. "+
		"Its store_cache plus 3.5 GiB is enough for the highest values",
		l.UpdateBytes(), l.Operations(), needs>>20+1, has>>20)
}
