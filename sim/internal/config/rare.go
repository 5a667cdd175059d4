package config

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// RareSet is a set of the sites of package rare.
type RareSet uint64

// Has reports whether the set contains site.
func (r RareSet) Has(site rare.Site) bool { return r&(1<<site) != 0 }

// With returns the set with site added.
func (r RareSet) With(site rare.Site) RareSet { return r | 1<<site }

// String returns the names of the sites joined by "+", or "none".
func (r RareSet) String() string {
	var names []string
	for site := range rare.SiteEnd {
		if r.Has(site) {
			names = append(names, rare.Sites[site].Name)
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, "+")
}

// ParseRare is the inverse of [RareSet.String]. It accepts only the sites before end.
func ParseRare(text string, end rare.Site) (set RareSet, err error) {
	if text == "none" {
		return 0, nil
	}
	for name := range strings.SplitSeq(text, "+") {
		site := slices.IndexFunc(rare.Sites[:end], func(d rare.Description) bool { return d.Name == name })
		if site < 0 {
			return 0, fmt.Errorf("sim: option rare: %q is not one of %s", name, RareSet(1)<<end-1)
		}
		set = set.With(rare.Site(site))
	}
	return set, nil
}

// DrawRare returns about a quarter, a half or three quarters of the sites before end. Each site has its own
// stream, so that a new site does not change the others.
func DrawRare(seed uint64, end rare.Site) (set RareSet) {
	quarters := 1 + choice.NamedStream(seed, "options/rare/share").Below(3)
	for site := range end {
		if choice.NamedStream(seed, "options/rare/site/"+rare.Sites[site].Name).Below(4) < quarters {
			set = set.With(site)
		}
	}
	return set
}

// Hook returns a hook that enables the sites of r. The values of the limits depend only on the seed. The paths
// also depend on process, which names the user of the hook, and on the number of earlier decisions.
//
// Before a site deviates, the hook calls permit, which may refuse a path or one of the rare.Throttles.
func (r RareSet) Hook(seed uint64, process string, permit func(rare.Site) bool) rare.Hook {
	if r == 0 {
		return rare.Hook{}
	}
	var drawn [rare.SiteEnd]int64 // the value of a limit, or the n of a path that is taken one in n times
	for site, d := range rare.Sites {
		values := d.Values
		if values == nil {
			values = []int64{2, 8, 32}
		}
		drawn[site] = choice.Pick(choice.NamedStream(seed, "rare/"+d.Name), values...)
	}
	key := choice.StreamKey(seed, "rare/paths/"+process)
	var decisions [rare.SiteEnd]atomic.Uint64
	return rare.New(func(site rare.Site) int64 {
		if !r.Has(site) {
			return 0
		}
		if rare.Sites[site].IsPath() && choice.Mix(key+uint64(site)<<48+decisions[site].Add(1))%uint64(drawn[site]) != 0 {
			return 0
		}
		if !permit(site) {
			return 0
		}
		return drawn[site]
	})
}

// Replicated returns the hook for a store that executes the log of the cluster outside a node.
func (r RareSet) Replicated() rare.Hook {
	return rare.New(func(site rare.Site) int64 {
		if !r.Has(site) || !slices.Contains(rare.Replicated, site) {
			return 0
		}
		return rare.Sites[site].Values[0]
	})
}
