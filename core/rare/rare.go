// Package rare lets a simulation make the server take the paths that it rarely takes in production.
//
// The code consults a [Hook] at each of the sites that sites.go lists. There are two kinds of sites:
//
//   - A limit, such as the size of a batch, a budget or a lifetime, becomes tiny (see [Limit]).
//   - A path that is always legal, such as a retry, a yield or a fallback, is taken at random (see [Hook.Takes]).
//
// The zero Hook is off. Only [New] returns one that is on, and cmd/tools/archcheck permits its use only in
// the simulators and in tests. No option and no input of a server can therefore switch it on.
//
// A Hook is passed in configuration structs, because several simulations may run in one process.
// The idea is that of FoundationDB's BUGGIFY (Zhou et al., SIGMOD 2021, section 4).
package rare

// Hook decides which sites deviate from their usual behaviour. It is safe for concurrent use.
type Hook struct {
	decide func(Site) int64
}

// New returns a Hook that calls decide at each site. The result 0 selects the usual behaviour. Any other
// result is the value of a limit, or selects a path. decide must be safe for concurrent use, and must
// always return the same value for a limit, except for the [Throttles].
func New(decide func(Site) int64) Hook { return Hook{decide} }

// Takes reports whether the caller should take the rare path of a site.
//
// Each call is a new random decision. It must be made only in the course of work, and neither by an idle
// flush nor by a read of a view. The checks of a simulation repeat those, which must not change the run.
func (h Hook) Takes(s Site) bool { return h.decide != nil && h.decide(s) != 0 }

// Limit returns the value of a limit, which is at most usual. Except for the [Throttles], it does not
// change while a node runs, and it is the same on all nodes.
func Limit[T ~int | ~int64](h Hook, s Site, usual T) T {
	if h.decide == nil {
		return usual
	}
	if tiny := T(h.decide(s)); tiny != 0 {
		return min(tiny, usual)
	}
	return usual
}
