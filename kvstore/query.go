package kvstore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Query evaluates a query. Lists come in reading order (package command). What
// can't be read for a damaged page is refused as a whole, and so is what the
// view's policy denies to the caller.
func (v *View) Query(q command.Query) command.QueryResult {
	return v.QueryWithin(q, func(int) bool { return true })
}

// QueryWithin is Query for a caller that limits the memory of answers. It calls reserve with a
// size before it reads a value and for each item of a list, and with Passing after each LongWalk
// entries that it skips. If reserve returns false the query stops, and the answer is incomplete.
func (v *View) QueryWithin(q command.Query, reserve func(bytes int) bool) command.QueryResult {
	caller, q := command.QueryCaller(q)
	if err := v.policy.CheckQuery(caller, q); err != nil {
		denied := policyOutcome(err)
		return command.Refused(denied.Code, denied.Message)
	}
	a, err := v.query(caller, q, reserve)
	if err != nil {
		return command.Refused(command.CodeUnknownFailure, "this node can't read its store: "+err.Error())
	}
	return a
}

// QueryInMemory is Query for a caller that must not wait, nor work for long. It answers Get and Exists if
// they are allowed, read nothing from disk, and have a value of at most maxBytes. Otherwise ok is false.
func (v *View) QueryInMemory(q command.Query, maxBytes int) (a command.QueryResult, ok bool) {
	caller, q := command.QueryCaller(q)
	if v.policy.CheckQuery(caller, q) != nil {
		return a, false
	}
	switch q := q.(type) {
	case command.Get:
		stored, found, err := v.memtable.findWith((*tree.Root).FindCached, v.base, q.Key)
		a.Value, _ = stored.Read()
		if !found { // it can't fail: the value is in memory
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

// option reads a key's value. more is false if reserve refused its size.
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

// deferredValues are the large values of an answer, with their indexes in it. They are read only
// after memory for the whole answer has been reserved.
type deferredValues struct {
	indexes []int
	values  []tree.Value
}

// bytes returns the value, or puts off reading it.
func (l *deferredValues) bytes(place int, stored *tree.Value) []byte {
	if stored.InFile() {
		l.indexes, l.values = append(l.indexes, place), append(l.values, *stored)
		return nil
	}
	b, _ := stored.Read() // can't fail: the value is in memory
	return b
}

// read calls fn with each value.
func (l *deferredValues) read(fn func(place int, value []byte)) error {
	for i, place := range l.indexes {
		value, err := l.values[i].Read()
		if err != nil {
			return err
		}
		fn(place, value)
	}
	return nil
}

// options reads the values of keys, and returns the last key that is absent; -1: none.
func (v *View) options(keys []string, reserve func(int) bool) (options []command.Option, missing int, err error) {
	if !reserve(listItemOverhead * len(keys)) {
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
	return options, missing, v.countFailure(large.read(func(i int, value []byte) { options[i].Bytes = value }))
}

// multiGet names the last absent key, if there is one.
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

// A list that has shortList items gets room for its limit at once, up to longList: most lists are either
// very short or full.
const (
	shortList = 16
	longList  = 1024
)

// appendItem appends to the list of an answer that has at most limit items; < 0: any number.
func appendItem[T any](list []T, item T, limit int32) []T {
	if len(list) == shortList && limit > shortList {
		list = slices.Grow(list, min(int(limit), longList)-shortList)
	}
	return append(list, item)
}

// walk is ascend or descend.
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
		err = large.read(func(i int, value []byte) { entries[i].Value = value })
	}
	return command.QueryResult{Entries: entries}, v.countFailure(err)
}
