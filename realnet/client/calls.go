package client

import (
	"context"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Option is an optional value. Use [Some] to create an Option that holds a value, and [None] for an
// absent value. It has these fields and methods:
//
//	Bytes []byte // the value, if Some is true
//	Some  bool
//
//	Equal(other Option) bool // reports whether both are None, or both hold the same bytes
//	String() string          // returns the quoted value, or "none"
type Option = command.Option

// Entry is a key-value pair. It has these fields:
//
//	Key   string
//	Value []byte
type Entry = command.Entry

// Bound is the lower or upper limit of a key range. Create one with [Open], [Including] or
// [Excluding]. It has these fields and methods:
//
//	Key       string // the limit, if Some is true
//	Some      bool   // false if the range is unbounded on this side
//	Inclusive bool   // true if the range includes Key
//
//	AdmitsAsLower(key string) bool // reports whether key satisfies the Bound as a lower limit
//	AdmitsAsUpper(key string) bool // reports the same for an upper limit
type Bound = command.Bound

// NoLimit is the limit with which a range read returns all keys. A limit of 0 fails with [ErrZeroLimit].
const NoLimit = -1

// None is the [Option] that holds no value.
var None = command.None

// Some returns an [Option] that holds b.
func Some(b []byte) Option { return command.Some(b) }

// Open returns a [Bound] that leaves a range unbounded on one side.
func Open() Bound { return command.Open() }

// Including returns a [Bound] that includes key in the range.
func Including(key string) Bound { return command.Including(key) }

// Excluding returns a [Bound] that excludes key from the range.
func Excluding(key string) Bound { return command.Excluding(key) }

// LogIndex is a position in the replicated log, which Paxos calls an instance. [Client.GetTxID] returns
// the index that a node has applied, and [AtLeast] restricts a read to nodes that have reached an index.
// The OCaml client calls it a stamp.
type LogIndex int64

// ReadOption selects the consistency level of a read. By default a read is consistent
// (linearizable): it observes every update that was acknowledged before the read was sent. If
// several options are given, the last one takes effect.
type ReadOption interface{ consistency() wire.Consistency }

type readOption wire.Consistency

func (o readOption) consistency() wire.Consistency { return wire.Consistency(o) }

// Local returns a [ReadOption] that allows any node that holds data to serve the read from its
// local state. The result may be arbitrarily stale. The read fails with [ErrRefused] if it is sent
// to a witness, which can happen if Config.Nodes lists one.
func Local() ReadOption { return readOption{Strictness: wire.NoGuarantees} }

// AtLeast returns a [ReadOption] that is like [Local], but requires the node to have applied the
// log up to index. The read fails with [ErrStale] if no reachable node has done so.
//
//archcheck:allow words because Arakoon's protocol calls it so
func AtLeast(index LogIndex) ReadOption {
	return readOption{Strictness: wire.AtLeast, LogIndex: int64(index)}
}

// query sends a consistent read to the master, and any other read to the first node that can serve
// it.
func (c *Client) query(ctx context.Context, q command.Query, key string, opts []ReadOption) (reply wire.Reply, err error) {
	var k wire.Consistency
	for _, o := range opts {
		k = o.consistency()
	}
	if c.cfg.Trace != nil {
		done := c.cfg.Trace(ctx, Call{Query: q, Local: k.Strictness != wire.Consistent})
		defer func() { done(reply, err) }()
	}
	r := request{op: wire.QueryOp(q), key: key, frame: wire.AppendQuery(nil, k, q)}
	s := attemptLog{op: r.op, key: key}
	if hasZeroLimit(q) {
		return wire.Reply{}, s.fail(ErrZeroLimit, nil)
	}
	if err := checkQuery(q, r.frame); err != nil {
		return wire.Reply{}, s.fail(ErrLimit, err)
	}
	if k.Strictness == wire.Consistent {
		return c.onMaster(ctx, r)
	}
	return c.onAny(ctx, r)
}

// update checks u against the size limits and sends it to the master.
func (c *Client) update(ctx context.Context, u command.Update, key string) (reply wire.Reply, err error) {
	if c.cfg.Trace != nil {
		done := c.cfg.Trace(ctx, Call{Update: u})
		defer func() { done(reply, err) }()
	}
	op := wire.UpdateOp(u)
	if err := checkUpdate(u); err != nil {
		s := attemptLog{op: op, key: key}
		return wire.Reply{}, s.fail(ErrLimit, err)
	}
	return c.onMaster(ctx, request{op: op, key: key, frame: wire.AppendUpdate(nil, u), update: true, exclusive: callsFunction(u)})
}

// callsFunction reports whether u calls a user function, directly or inside a sequence. A node
// closes the connection when a user function fails, so such an update must not share a connection
// with other requests.
func callsFunction(u command.Update) bool {
	switch u := u.(type) {
	case command.UserFunction:
		return true
	case command.Sequence:
		return slices.ContainsFunc(u.Updates, callsFunction)
	default:
		return false
	}
}

// Get returns the value of key. It returns [ErrNotFound] if the key does not exist.
func (c *Client) Get(ctx context.Context, key string, opts ...ReadOption) ([]byte, error) {
	r, err := c.query(ctx, command.Get{Key: key}, key, opts)
	return r.Bytes, err
}

// Exists reports whether key exists.
func (c *Client) Exists(ctx context.Context, key string, opts ...ReadOption) (bool, error) {
	r, err := c.query(ctx, command.Exists{Key: key}, key, opts)
	return r.Found, err
}

// MultiGet returns the values of keys in the order given, all read from the same snapshot. If any
// key does not exist, it returns [ErrNotFound], and [Error.Message] names one of the missing keys.
func (c *Client) MultiGet(ctx context.Context, keys []string, opts ...ReadOption) ([][]byte, error) {
	r, err := c.query(ctx, command.MultiGet{Keys: keys}, "", opts)
	return r.Values, err
}

// MultiGetOption is like [Client.MultiGet], but returns [None] for each missing key instead of
// failing.
func (c *Client) MultiGetOption(ctx context.Context, keys []string, opts ...ReadOption) ([]Option, error) {
	r, err := c.query(ctx, command.MultiGetOption{Keys: keys}, "", opts)
	return r.Options, err
}

// Assert checks that key has the given value, or that it does not exist if value is [None]. It
// returns [ErrAssertionFailed] otherwise.
func (c *Client) Assert(ctx context.Context, key string, value Option, opts ...ReadOption) error {
	_, err := c.query(ctx, command.Assert{Key: key, Value: value}, key, opts)
	return err
}

// AssertExists returns [ErrAssertionFailed] if key does not exist.
func (c *Client) AssertExists(ctx context.Context, key string, opts ...ReadOption) error {
	_, err := c.query(ctx, command.AssertExists{Key: key}, key, opts)
	return err
}

// Range returns up to limit keys between first and last, in ascending order. The limit is positive
// or [NoLimit]. Use [Client.ScanKeys] to read a large range in pages.
func (c *Client) Range(ctx context.Context, first, last Bound, limit int32, opts ...ReadOption) ([]string, error) {
	r, err := c.query(ctx, command.Range{First: first, Last: last, Max: limit}, first.Key, opts)
	return r.Keys, err
}

// RangeEntries returns up to limit entries between first and last, in ascending key order. The
// limit is positive or [NoLimit]. Use [Client.Scan] to read a large range in pages.
func (c *Client) RangeEntries(ctx context.Context, first, last Bound, limit int32, opts ...ReadOption) ([]Entry, error) {
	r, err := c.query(ctx, command.RangeEntries{First: first, Last: last, Max: limit}, first.Key, opts)
	return r.Entries, err
}

// RevRangeEntries returns up to limit entries from high down to low, in descending key order. The
// limit is positive or [NoLimit]. Note that the upper bound is the first argument.
func (c *Client) RevRangeEntries(ctx context.Context, high, low Bound, limit int32, opts ...ReadOption) ([]Entry, error) {
	r, err := c.query(ctx, command.RevRangeEntries{High: high, Low: low, Max: limit}, high.Key, opts)
	return r.Entries, err
}

// PrefixKeys returns up to limit keys that start with prefix, in ascending order. The limit is
// positive or [NoLimit].
func (c *Client) PrefixKeys(ctx context.Context, prefix string, limit int32, opts ...ReadOption) ([]string, error) {
	r, err := c.query(ctx, command.PrefixKeys{Prefix: prefix, Max: limit}, prefix, opts)
	return r.Keys, err
}

// KeyCount returns the number of keys in the store. The read is always consistent.
func (c *Client) KeyCount(ctx context.Context) (int64, error) {
	r, err := c.query(ctx, command.KeyCount{}, "", nil)
	return r.Count, err
}

// Set sets the value of key, creating the key if necessary. It returns [ErrLimit] if the key or the
// value is too large.
func (c *Client) Set(ctx context.Context, key string, value []byte) error {
	_, err := c.update(ctx, command.Set{Key: key, Value: value}, key)
	return err
}

// Confirm is like [Client.Set], but does not write to the store if key already has the given value.
func (c *Client) Confirm(ctx context.Context, key string, value []byte) error {
	_, err := c.update(ctx, command.Confirm{Key: key, Value: value}, key)
	return err
}

// Delete removes key. It returns [ErrNotFound] if the key does not exist.
func (c *Client) Delete(ctx context.Context, key string) error {
	_, err := c.update(ctx, command.Delete{Key: key}, key)
	return err
}

// DeletePrefix removes all keys that start with prefix and returns the number of keys removed. An
// empty prefix removes every key.
func (c *Client) DeletePrefix(ctx context.Context, prefix string) (int, error) {
	r, err := c.update(ctx, command.DeletePrefix{Prefix: prefix}, prefix)
	return int(r.Count), err
}

// CompareAndSwap atomically replaces the value of key with wanted if it equals expected, and reports whether
// it did. If expected is [None], the key must not exist. If wanted is [None], the key is deleted. A mismatch
// is not an error. After [ErrOutcomeUnknown], the swap may have taken place although swapped is false.
func (c *Client) CompareAndSwap(ctx context.Context, key string, expected, wanted Option) (swapped bool, err error) {
	if !expected.Some {
		expected = None // the bytes of an absent value are not sent, so the comparison below must ignore them too
	}
	previous, err := c.TestAndSet(ctx, key, expected, wanted)
	return err == nil && previous.Equal(expected), err
}

// TestAndSet is like [Client.CompareAndSwap], but returns the previous value, whether or not the
// comparison succeeded. A mismatch is not an error: the swap took place if and only if the returned
// value equals expected.
func (c *Client) TestAndSet(ctx context.Context, key string, expected, wanted Option) (Option, error) {
	r, err := c.update(ctx, command.TestAndSet{Key: key, Expected: expected, Wanted: wanted}, key)
	return r.Option, err
}

// Replace atomically sets key to wanted and returns the previous value, which is [None] if the key
// did not exist. If wanted is None, the key is deleted.
func (c *Client) Replace(ctx context.Context, key string, wanted Option) (Option, error) {
	r, err := c.update(ctx, command.Replace{Key: key, Wanted: wanted}, key)
	return r.Option, err
}

// UserFunction calls the named user function with arg and returns its result. User functions are
// compiled into the server binary. The call returns [ErrUserFunction] if the function fails or a
// node does not have it.
func (c *Client) UserFunction(ctx context.Context, name string, arg Option) (Option, error) {
	r, err := c.update(ctx, command.UserFunction{Name: name, Arg: arg}, name)
	return r.Option, err
}

// Nop commits an update that has no effect. It can be used to check that the cluster is able to
// commit updates.
func (c *Client) Nop(ctx context.Context) error {
	_, err := c.update(ctx, command.Nop{}, "")
	return err
}

// Apply executes the steps of s atomically. If a step fails, none of the steps take effect, and
// Apply returns the error of that step.
func (c *Client) Apply(ctx context.Context, s *Sequence) error {
	_, err := c.update(ctx, s.update(), "")
	return err
}

// GetTxID returns the last log index that the named node has applied, for use with [AtLeast]. If
// node is empty, the request is sent to the master.
func (c *Client) GetTxID(ctx context.Context, node string) (LogIndex, error) {
	r, err := c.sendCommand(ctx, node, wire.OpGetTxID)
	return LogIndex(r.Count), err
}

// sendCommand sends a command that has no arguments to the named node, or to the master if node is
// empty.
func (c *Client) sendCommand(ctx context.Context, node string, op wire.Op) (wire.Reply, error) {
	r := request{op: op, frame: wire.AppendCommand(nil, op), exclusive: op == wire.OpDropMaster || op == wire.OpFlushStore}
	return c.onNode(ctx, node, r)
}
