package kvstore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Query evaluates q against the view. Lists are ordered as documented in package command. The whole
// query fails if it encounters a corrupt page or if the caller is not authorized.
func (v *View) Query(q command.Query) command.QueryResult {
	return v.QueryWithin(q, func(int) bool { return true })
}

// QueryWithin is like Query, but lets the caller limit the memory used by the result. It calls
// reserve with the size in bytes of each value and list item before adding it to the result, and
// with ReserveLongScan during a long-running query. If reserve returns false, the result may be
// incomplete and must be discarded.
func (v *View) QueryWithin(q command.Query, reserve func(bytes int) bool) command.QueryResult {
	caller, q := command.QueryCaller(q)
	if err := v.policy.CheckQuery(caller, q); err != nil {
		denied := policyOutcome(err)
		return command.Refused(denied.Code, denied.Message)
	}
	a, err := v.query(caller, q, reserve)
	if err != nil {
		return command.Refused(command.CodeUnknownFailure, "this node cannot read its store: "+err.Error())
	}
	return a
}

// QueryInMemory is a fast path of Query for callers that must not block. It handles only Get and
// Exists queries that are authorized, need no disk read, and return at most maxBytes. For any other
// query, ok is false.
func (v *View) QueryInMemory(q command.Query, maxBytes int) (a command.QueryResult, ok bool) {
	caller, q := command.QueryCaller(q)
	if v.policy.CheckQuery(caller, q) != nil {
		return a, false
	}
	switch q := q.(type) {
	case command.Get:
		stored, found, err := v.memtable.findWith((*tree.Root).FindCached, v.base, q.Key)
		// Read cannot fail, because FindCached returns only values that are in memory.
		a.Value, _ = stored.Read()
		if !found {
			a = command.Refused(command.CodeNotFound, command.NotFoundText)
		}
		return a, err == nil && len(a.Value) <= maxBytes
	case command.Exists:
		_, found, err := v.memtable.findWith((*tree.Root).FindCached, v.base, q.Key)
		return command.QueryResult{Found: found}, err == nil
	default:
		return a, false
	}
}

func (v *View) query(caller string, q command.Query, reserve func(int) bool) (command.QueryResult, error) {
	switch q := q.(type) {
	case command.Get:
		o, more, err := v.option(q.Key, reserve)
		if more && !o.Some {
			return command.Refused(command.CodeNotFound, command.NotFoundText), err
		}
		return command.QueryResult{Value: o.Bytes}, err
	case command.Exists:
		found, err := v.Exists(q.Key)
		return command.QueryResult{Found: found}, err
	case command.Assert:
		holds, err := v.satisfies(q)
		return assertion(holds, q.Key), err
	case command.AssertExists:
		found, err := v.Exists(q.Key)
		return assertion(found, q.Key), err
	case command.MultiGet:
		return v.multiGet(q.Keys, reserve)
	case command.MultiGetOption:
		return v.multiGetOption(q.Keys, reserve)
	case command.Range:
		return v.keys(q.First, q.Last, q.Max, reserve)
	case command.RangeEntries:
		return v.entries(ascend, q.First, q.Last, q.Max, reserve)
	case command.RevRangeEntries:
		return v.entries(descend, q.High, q.Low, q.Max, reserve)
	case command.PrefixKeys:
		first, last := command.PrefixBounds(q.Prefix)
		return v.keys(first, last, q.Max, reserve)
	case command.KeyCount:
		count, err := v.keyCount(reserve)
		return command.QueryResult{Count: int64(count)}, err
	case command.ListUsers:
		users := command.EncodeUsers(v.policy.Users(caller))
		reserve(len(users))
		return command.QueryResult{Value: users}, nil
	case command.ListLeaseOwners:
		return v.leaseOwners(reserve)
	case command.MVCCQuery:
		return v.queryMVCC(caller, q, reserve)
	case command.ListFeatures:
		return command.QueryResult{Keys: v.features()}, nil
	default:
		panic(fmt.Sprintf("kvstore: unknown query %T", q))
	}
}

func assertion(holds bool, key string) command.QueryResult {
	if !holds {
		return command.Refused(command.CodeAssertionFailed, key)
	}
	return command.QueryResult{}
}

// satisfies reports whether the assertion holds. It reads the stored value only if the lengths
// match, so a small request never causes a large read.
func (v *View) satisfies(q command.Assert) (bool, error) {
	stored, found, err := v.find(q.Key)
	if !found || !q.Value.Some || err != nil {
		return found == q.Value.Some, v.countFailure(err)
	}
	if stored.Len() != len(q.Value.Bytes) {
		return false, nil
	}
	value, err := stored.Read()
	return bytes.Equal(value, q.Value.Bytes), v.countFailure(err)
}

// option reads the value of key. more is false if reserve declined the memory for the value.
func (v *View) option(key string, reserve func(int) bool) (o command.Option, more bool, err error) {
	stored, found, err := v.find(key)
	if err != nil || !found {
		return command.None, true, v.countFailure(err)
	}
	if !reserve(stored.Len()) {
		return command.None, false, nil
	}
	value, err := stored.Read()
	return command.Some(value), true, v.countFailure(err)
}

// deferredValues collects the large values of a query result, along with their indexes in the
// result. They are read only after memory for the whole result has been reserved.
type deferredValues struct {
	indexes []int
	values  []tree.Value
}

// bytes returns the value if it is in memory. Otherwise it queues the value to be read later and
// returns nil.
func (l *deferredValues) bytes(index int, stored *tree.Value) []byte {
	if stored.InFile() {
		l.indexes = append(l.indexes, index)
		l.values = append(l.values, *stored)
		return nil
	}
	b, _ := stored.Read() // cannot fail, because the value is in memory
	return b
}

// read reads the queued values, in parallel batches, and passes each to fn along with its index in the
// result. It stops early if reserve returns false.
func (l *deferredValues) read(reserve func(int) bool, fn func(index int, value []byte)) error {
	unreported := 0
	for first := 0; first < len(l.values); {
		for ; unreported >= longReadBytes; unreported -= longReadBytes {
			if !reserve(ReserveLongScan) {
				return nil
			}
		}
		end := first
		for ; end < len(l.values) && unreported < longReadBytes; end++ {
			unreported += l.values[end].Len()
		}
		if err := tree.ReadValues(l.values[first:end]); err != nil {
			return err
		}
		for ; first < end; first++ {
			value, _ := l.values[first].Read() // cannot fail, because the value is loaded
			fn(l.indexes[first], value)
		}
	}
	return nil
}

// options reads the values of keys. missing is the index of the last key that does not exist, or -1
// if all exist.
func (v *View) options(keys []string, reserve func(int) bool) (options []command.Option, missing int, err error) {
	if !reserve(ListItemOverhead * len(keys)) {
		return nil, -1, nil
	}
	options = make([]command.Option, len(keys))
	missing = -1
	var large deferredValues
	for i, key := range keys {
		stored, found, err := v.find(key)
		if err != nil || !reserve(stored.Len()) {
			return nil, -1, v.countFailure(err)
		}
		options[i].Some = found
		if found {
			options[i].Bytes = large.bytes(i, &stored)
		} else {
			missing = i
		}
	}
	return options, missing, v.countFailure(large.read(reserve, func(i int, value []byte) { options[i].Bytes = value }))
}

// multiGet returns the values of keys. If any keys do not exist, it fails with CodeNotFound and the
// last such key.
func (v *View) multiGet(keys []string, reserve func(int) bool) (command.QueryResult, error) {
	options, missing, err := v.options(keys, reserve)
	if missing >= 0 {
		return command.Refused(command.CodeNotFound, keys[missing]), err
	}
	values := make([][]byte, len(options))
	for i := range options {
		values[i] = options[i].Bytes
	}
	return command.QueryResult{Values: values}, err
}

func (v *View) multiGetOption(keys []string, reserve func(int) bool) (command.QueryResult, error) {
	options, _, err := v.options(keys, reserve)
	return command.QueryResult{Options: options}, err
}

func (v *View) keys(first, last command.Bound, limit int32, reserve func(int) bool) (command.QueryResult, error) {
	var keys []string
	err := v.countFailure(ascendKeys(v.memtable, v.base, first, last, int(limit), reserve, func(key string) { keys = appendItem(keys, key, limit) }))
	return command.QueryResult{Keys: keys}, err
}

// Most result lists are either very short or reach the query's limit. To avoid repeated
// reallocation, a list that reaches shortList items grows directly to that limit, capped at
// longList.
const (
	shortList = 16
	longList  = 1024
)

// appendItem appends item to a result list that will hold at most limit items. A negative limit
// means no limit.
func appendItem[T any](list []T, item T, limit int32) []T {
	if len(list) == shortList && limit > shortList {
		list = slices.Grow(list, min(int(limit), longList)-shortList)
	}
	return append(list, item)
}

// walk is the signature shared by the ascend and descend functions.
type walk func(l *memtable, b *base, from, to command.Bound, limit int, r visitor) error

func (v *View) entries(w walk, from, to command.Bound, limit int32, reserve func(int) bool) (command.QueryResult, error) {
	var entries []command.Entry
	var large deferredValues
	more := true
	reserveMore := func(bytes int) bool {
		more = more && reserve(bytes)
		return more
	}
	err := w(v.memtable, v.base, from, to, int(limit), visitor{reserveMore, func(key string, stored tree.Value) bool {
		entries = appendItem(entries, command.Entry{Key: key, Value: large.bytes(len(entries), &stored)}, limit)
		return true
	}})
	if err == nil && more {
		err = large.read(reserve, func(i int, value []byte) { entries[i].Value = value })
	}
	return command.QueryResult{Entries: entries}, v.countFailure(err)
}
