package tlog

import "github.com/openvstorage/arakoon-go/core"

// How records add up that every later segment header repeats.

// forgotten is what all notices of forgotten promises come to.
type forgotten struct {
	is    bool
	id    core.MemberID // the highest that is void
	above core.Instance
}

func (f *forgotten) add(g forgotten) {
	*f = forgotten{f.is || g.is, max(f.id, g.id), max(f.above, g.above)}
}

// laterSetting returns next, unless held is of a later instance: a record that waited for its
// sync is written behind the header that has the setting of a snapshot.
func laterSetting(held, next []byte) []byte {
	h, errH := core.DecodeSetting(held)
	n, errN := core.DecodeSetting(next)
	if len(next) == 0 || errH == nil && errN == nil && h.At > n.At {
		return held
	}
	return next
}
