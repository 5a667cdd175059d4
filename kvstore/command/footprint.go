package command

import "slices"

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
type Interval struct{ First, Last Bound }

// Covers reports whether key is in the interval.
func (i Interval) Covers(key string) bool {
	return i.First.AdmitsAsLower(key) && i.Last.AdmitsAsUpper(key)
}

// Keys returns the footprint of an update.
func Keys(u Update) Footprint {
	var f Footprint
	f.addUpdate(u)
	return f.compact()
}

func (f *Footprint) addUpdate(u Update) {
	switch u := u.(type) {
	case Set:
		f.addKey(u.Key)
	case Delete:
		f.addKey(u.Key)
	case DeletePrefix:
		f.addPrefix(u.Prefix)
	case Confirm:
		f.addKey(u.Key)
	case TestAndSet:
		f.addKey(u.Key)
	case Replace:
		f.addKey(u.Key)
	case Assert:
		f.addKey(u.Key)
	case AssertExists:
		f.addKey(u.Key)
	case AssertRange:
		f.addPrefix(u.Prefix)
	case Sequence:
		for _, step := range u.Updates {
			f.addUpdate(step)
		}
	case UserFunction:
		f.All = true
	case UserChange:
		f.Users = true
	case UpdateAs:
		f.addUpdate(u.Update)
	case Nop, FeatureUpdate, RecordLoad:
	default:
		panic("command: unknown update")
	}
}

// QueryKeys returns the footprint of a query.
func QueryKeys(q Query) Footprint {
	var f Footprint
	switch q := q.(type) {
	case Get:
		f.addKey(q.Key)
	case Exists:
		f.addKey(q.Key)
	case Assert:
		f.addKey(q.Key)
	case AssertExists:
		f.addKey(q.Key)
	case MultiGet:
		f.Keys = slices.Clone(q.Keys)
	case MultiGetOption:
		f.Keys = slices.Clone(q.Keys)
	case Range:
		f.addRange(q.First, q.Last)
	case RangeEntries:
		f.addRange(q.First, q.Last)
	case RevRangeEntries:
		f.addRange(q.Low, q.High)
	case PrefixKeys:
		f.addPrefix(q.Prefix)
	case KeyCount:
		f.All = true
	case ListUsers, ListLeaseOwners:
		f.Users = true
	case ListFeatures, MVCCQuery:
	case QueryAs:
		return QueryKeys(q.Query)
	default:
		panic("command: unknown query")
	}
	return f.compact()
}

// compact sorts f.Keys and removes duplicates, as Single requires.
func (f Footprint) compact() Footprint {
	if len(f.Keys) > 1 {
		slices.Sort(f.Keys)
		f.Keys = slices.Compact(f.Keys)
	}
	return f
}

func (f *Footprint) addKey(key string) { f.Keys = append(f.Keys, key) }

func (f *Footprint) addPrefix(prefix string) { f.addRange(PrefixBounds(prefix)) }

func (f *Footprint) addRange(first, last Bound) {
	f.Ranges = append(f.Ranges, Interval{First: first, Last: last})
}
