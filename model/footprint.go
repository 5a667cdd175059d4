package model

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Footprint describes the keys of the native key space that a command may read or write. It may
// include extra keys but must never omit one, because the linearizability checker uses it to
// partition histories.
type Footprint struct {
	Keys   []string // sorted, without duplicates
	Ranges []Interval
	All    bool // true if the command may access any key
	// Users is true if the command lists or changes users. Such a change can affect the
	// authorization of every other command.
	Users bool
}

// Interval is a range of keys.
type Interval struct{ First, Last command.Bound }

// Covers reports whether key is in the interval.
func (i Interval) Covers(key string) bool {
	return i.First.AdmitsAsLower(key) && i.Last.AdmitsAsUpper(key)
}

// UpdateKeys returns the footprint of an update.
func UpdateKeys(u command.Update) Footprint {
	var f Footprint
	f.addUpdate(u)
	return f.compact()
}

func (f *Footprint) addUpdate(u command.Update) {
	switch u := u.(type) {
	case command.Set:
		f.addKey(u.Key)
	case command.Delete:
		f.addKey(u.Key)
	case command.DeletePrefix:
		f.addPrefix(u.Prefix)
	case command.Confirm:
		f.addKey(u.Key)
	case command.TestAndSet:
		f.addKey(u.Key)
	case command.Replace:
		f.addKey(u.Key)
	case command.Assert:
		f.addKey(u.Key)
	case command.AssertExists:
		f.addKey(u.Key)
	case command.AssertRange:
		f.addPrefix(u.Prefix)
	case command.Sequence:
		for _, step := range u.Updates {
			f.addUpdate(step)
		}
	case command.UserFunction:
		f.All = true
	case command.UserChange:
		f.Users = true
	case command.UpdateAs:
		f.addUpdate(u.Update)
	case command.Nop, command.FeatureUpdate, command.RecordLoad:
	default:
		panic("model: unknown update")
	}
}

// QueryKeys returns the footprint of a query.
func QueryKeys(q command.Query) Footprint {
	var f Footprint
	switch q := q.(type) {
	case command.Get:
		f.addKey(q.Key)
	case command.Exists:
		f.addKey(q.Key)
	case command.Assert:
		f.addKey(q.Key)
	case command.AssertExists:
		f.addKey(q.Key)
	case command.MultiGet:
		f.Keys = slices.Clone(q.Keys)
	case command.MultiGetOption:
		f.Keys = slices.Clone(q.Keys)
	case command.Range:
		f.addRange(q.First, q.Last)
	case command.RangeEntries:
		f.addRange(q.First, q.Last)
	case command.RevRangeEntries:
		f.addRange(q.Low, q.High)
	case command.PrefixKeys:
		f.addPrefix(q.Prefix)
	case command.KeyCount:
		f.All = true
	case command.ListUsers, command.ListLeaseOwners:
		f.Users = true
	case command.ListFeatures, command.MVCCQuery:
	case command.QueryAs:
		return QueryKeys(q.Query)
	default:
		panic("model: unknown query")
	}
	return f.compact()
}

// compact sorts f.Keys and removes duplicates.
func (f Footprint) compact() Footprint {
	if len(f.Keys) > 1 {
		slices.Sort(f.Keys)
		f.Keys = slices.Compact(f.Keys)
	}
	return f
}

func (f *Footprint) addKey(key string) { f.Keys = append(f.Keys, key) }

func (f *Footprint) addPrefix(prefix string) { f.addRange(command.PrefixBounds(prefix)) }

func (f *Footprint) addRange(first, last command.Bound) {
	f.Ranges = append(f.Ranges, Interval{First: first, Last: last})
}
