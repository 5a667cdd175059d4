package tree

// Bound is the exclusive upper bound of a key range. If Some is false, the range is unbounded and
// Key is ignored.
type Bound struct {
	Key  string
	Some bool
}

// Below returns a Bound that admits only keys less than key.
func Below(key string) Bound { return Bound{Key: key, Some: true} }

// contains reports whether key is below the bound.
func (b Bound) contains(key string) bool { return !b.Some || key < b.Key }

// Range is the half-open key range [Lo, Hi).
type Range struct {
	Lo string
	Hi Bound
}

// Edit sets or deletes one key.
type Edit struct {
	Key   string
	Value []byte
	// Deleted indicates that the key is deleted, in which case Value is ignored. Deleting a missing
	// key has no effect.
	Deleted bool
	// Source, if not empty, is a key that exists before the checkpoint. Key is then set to the value
	// that Source had at that time, and Value is ignored.
	//
	// In the second tree of a file with Meta.Packed, a large value is moved instead of copied if
	// Source is less than Key, and another edit of the checkpoint overwrites or deletes Source. Moving
	// a split value does not read it either.
	Source string
}

// Edits iterates over edits in strictly ascending key order.
type Edits interface {
	// Next returns the next edit, or false if there are no more. Calls are never concurrent, but
	// may come from different goroutines.
	Next() (Edit, bool)
}

// Changes is the set of modifications that a checkpoint applies. Keys and values are not copied, so
// neither they nor the set itself may be modified while the checkpoint is in progress.
type Changes interface {
	// Cleared returns the key ranges to delete before the edits are applied. The ranges must be
	// disjoint and sorted.
	Cleared() []Range
	// Edits returns an iterator that starts at the first edit. A checkpoint calls it once.
	Edits() Edits
	// Len returns the number of edits. It is used only for progress reporting.
	Len() int
}
