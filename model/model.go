package model

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Model is a sequential reference implementation of the key-value store. It is not safe for
// concurrent use.
type Model struct {
	store     store
	functions command.Functions
}

// New returns an empty model that supports the given user functions.
func New(functions command.Functions) *Model { return &Model{functions: functions} }

// Apply executes an update and returns its result. Use [ResultAgrees] to compare it with the result
// from a real store.
func (m *Model) Apply(u command.Update) command.Result {
	var r command.Result
	m.store, r = m.store.apply(m.functions, u)
	return r
}

// Query executes a query and returns its result. Use [QueryResultAgrees] to compare it with the
// result from a real store.
func (m *Model) Query(q command.Query) command.QueryResult { return m.store.query(q) }

// Entries returns all key-value pairs in ascending key order.
func (m *Model) Entries() []command.Entry { return entries(m.store.content) }

type pair struct{ key, value string }

// state is an immutable list of key-value pairs in ascending key order.
type state []pair

func (s state) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s, key, func(p pair, key string) int { return strings.Compare(p.key, key) })
}

func (s state) get(key string) command.Option {
	if i, found := s.find(key); found {
		return command.Some([]byte(s[i].value))
	}
	return command.None
}

// with returns a copy of s in which key is set to value, or is deleted if value is None.
func (s state) with(key string, value command.Option) state {
	i, found := s.find(key)
	next := append(state{}, s[:i]...)
	if value.Some {
		next = append(next, pair{key, string(value.Bytes)})
	}
	if found {
		i++
	}
	return append(next, s[i:]...)
}

// only returns the pairs whose keys satisfy keep.
func (s state) only(keep func(key string) bool) state {
	var part state
	for _, p := range s {
		if keep(p.key) {
			part = append(part, p)
		}
	}
	return part
}

func (s state) keys() []string {
	var keys []string
	for _, p := range s {
		keys = append(keys, p.key)
	}
	return keys
}

func entries(s state) []command.Entry {
	var all []command.Entry
	for _, p := range s {
		all = append(all, command.Entry{Key: p.key, Value: []byte(p.value)})
	}
	return all
}
