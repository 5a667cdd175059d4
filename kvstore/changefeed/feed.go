package changefeed

import (
	"sort"

	"github.com/openvstorage/arakoon-go/core"
)

// Feed holds the changes made by the instances in (Base, Through]. It is immutable and safe for
// concurrent use.
type Feed struct {
	Base, Through core.Instance
	// runs holds the encoded changes, sorted by instance. It may end with changes of an instance
	// that is still being applied. Readers must therefore ignore everything after Feed.Through.
	runs []run
}

// run is a contiguous sequence of encoded changes from one instance. An instance has several runs
// if its changes span several buffers, and none if it changed nothing.
type run struct {
	instance core.Instance
	changes  []byte
}

// between returns the runs of the instances in (after, through].
func (f *Feed) between(after, through core.Instance) []run {
	runs := f.runs[:firstAbove(f.runs, min(through, f.Through))]
	return runs[firstAbove(runs, after):]
}

// firstAbove returns the index of the first run whose instance is greater than i.
func firstAbove(runs []run, i core.Instance) int {
	return sort.Search(len(runs), func(k int) bool { return runs[k].instance > i })
}
