package keylist

import (
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Space is the name of a key space.
type Space string

// The key spaces of a cluster.
const (
	Native Space = "native"
	Etcd   Space = "etcd"
)

// Other returns the key space that is not s.
func (s Space) Other() Space {
	if s == Etcd {
		return Native
	}
	return Etcd
}

// An Entry is a key's value and metadata.
type Entry struct {
	Value Value
	// Size is the length of the value in bytes. For an etcd value that was not read, it may include
	// a few bytes of metadata.
	Size int64
	// The following fields are set only in the etcd key space.
	CreateRevision, ModRevision, Version int64
	Lease                                uint64 // ID of the key's lease, or 0 if it has none
	LeaseTTL                             int64  // granted time to live in seconds, set only by Reader.Get
}

// ErrNotFound is returned for a key that the user may read but that does not exist.
var ErrNotFound = errors.New("the key does not exist")

// A source reads one key space on behalf of a user, whose roles it enforces. Its methods call
// reserve like kvstore.View.QueryWithin. If reserve returns false, their results are meaningless.
type source interface {
	// first returns the smallest key that has the prefix and is not less than from, or ErrNotFound.
	first(prefix, from string, reserve func(bytes int) bool) (string, error)
	// get returns the entry of a key, or ErrNotFound. It does not set Entry.LeaseTTL.
	get(key string, reserve func(bytes int) bool) (Entry, error)
}

type nativeSource struct {
	view *kvstore.View
	user string
}

func (s nativeSource) first(prefix, from string, reserve func(int) bool) (string, error) {
	_, last := command.PrefixBounds(prefix)
	result, err := s.query(command.Range{First: command.Including(max(prefix, from)), Last: last, Max: 1}, reserve)
	if err != nil {
		return "", err
	}
	if len(result.Keys) == 0 {
		return "", ErrNotFound
	}
	return result.Keys[0], nil
}

func (s nativeSource) get(key string, reserve func(int) bool) (Entry, error) {
	result, err := s.query(command.Get{Key: key}, reserve)
	return Entry{Value: result.Value, Size: int64(len(result.Value))}, err
}

func (s nativeSource) query(q command.Query, reserve func(int) bool) (command.QueryResult, error) {
	result := s.view.QueryWithin(command.QueryAs{User: s.user, Query: q}, reserve)
	switch result.Code {
	case command.CodeOK:
		return result, nil
	case command.CodeNotFound:
		return result, ErrNotFound
	default:
		return result, &command.Error{Code: result.Code, Message: result.Message}
	}
}

type etcdSource struct {
	view *kvstore.View
	user string
}

// check returns an error unless the user may read all keys with the prefix, and the key space is
// enabled and complete. The policy has no roles on single keys, so check also applies to a key.
func (s etcdSource) check(prefix string) error {
	if err := s.view.Policy().Require(s.user, command.Grant{Role: command.RoleRead, Prefix: prefix}); err != nil {
		return err
	}
	r := s.view.MVCC()
	if r == nil {
		return kvstore.ErrRevisionsOff
	}
	counters, err := mvcc.ReadCounters(r)
	if err == nil && counters.Restoring {
		return mvcc.ErrRestoring
	}
	return err
}

func (s etcdSource) first(prefix, from string, reserve func(int) bool) (string, error) {
	if err := s.check(prefix); err != nil {
		return "", err
	}
	key, found, err := s.view.FirstMVCCKey(prefix, from, reserve)
	if err == nil && !found {
		return "", ErrNotFound
	}
	return key, err
}

func (s etcdSource) get(key string, reserve func(int) bool) (Entry, error) {
	if err := s.check(key); err != nil {
		return Entry{}, err
	}
	// The reader reports the size of a value only if it has to load that value from the file.
	reserved := false
	r := s.view.AdmittedMVCC(func(bytes int64) bool {
		reserved = true
		return reserve(int(bytes))
	})
	stored, found := r.Get(mvcc.CurrentKey(key))
	if err := r.Err(); err != nil {
		return Entry{}, err
	}
	if !found {
		return Entry{}, ErrNotFound
	}
	e, err := mvcc.ParseCurrent(mvcc.CurrentKey(key), stored)
	if err != nil || !reserved && !reserve(len(e.Value)) {
		return Entry{}, err
	}
	return Entry{Value: e.Value, Size: int64(len(e.Value)), CreateRevision: e.CreateRevision, ModRevision: e.ModRevision,
		Version: e.Version, Lease: uint64(e.Lease)}, nil
}
