package changefeed

import (
	"sort"

	"github.com/openvstorage/arakoon-go/core"
)

// History has the changes of the instances above Base, up to Through. It never changes, and any
// goroutine may read it.
type History struct {
	Base, Through core.Instance
	runs          []run // in order; those above Through don't count
}

// run is whole encoded changes of one instance. An instance has several runs if it spans chunks, and none
// if it changed nothing.
type run struct {
	instance core.Instance
	changes  []byte
}

// between returns the runs of the instances above after, up to through.
func (h *History) between(after, through core.Instance) []run {
	runs := h.runs[:firstAbove(h.runs, min(through, h.Through))]
	return runs[firstAbove(runs, after):]
}

// firstAbove returns the index of the first run of an instance above i.
func firstAbove(runs []run, i core.Instance) int {
	return sort.Search(len(runs), func(k int) bool { return runs[k].instance > i })
}
