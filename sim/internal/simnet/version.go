package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
)

// version is what both ends of a link speak; 0: that isn't enough for one of them, so there
// is no connection.
func (l *Link) version() byte {
	from, to := l.net.ends[l.from], l.net.ends[l.to]
	if v := min(from.Speaks, to.Speaks); v >= max(from.Needs, to.Needs) {
		return v
	}
	return 0
}

// says reports whether a message can be sent in the version of its link, and sets that.
func (l *Link) says(env *core.Envelope) bool {
	env.Version = l.version()
	said := env.Version != 0 && env.SaidIn(env.Version)
	if !said || l.net.ends[l.from].Speaks != l.net.ends[l.to].Speaks {
		l.net.run.Meet(l.from, l.to, said)
	}
	return said
}

// understands reports whether an undamaged frame is of the version that its link has now:
// else its connection ended with a process that was of another build.
func (l *Link) understands(f []byte) bool { return f[frame.HeaderSize] == l.version() }
