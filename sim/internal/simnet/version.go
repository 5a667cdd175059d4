package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
)

// version is what both ends of a link speak; 0: that isn't enough for one of them, so there
// is no connection.
func (l *Link) version() byte {
	from, to := l.net.processes[l.from], l.net.processes[l.to]
	if v := min(from.MaxVersion, to.MaxVersion); v >= max(from.ClusterVersion, to.ClusterVersion) {
		return v
	}
	return 0
}

// says reports whether a message can be sent in the version of its link, and sets that.
func (l *Link) setVersion(env *core.Envelope) bool {
	env.Version = l.version()
	encodable := env.Version != 0 && env.EncodableIn(env.Version)
	if !encodable || l.net.processes[l.from].MaxVersion != l.net.processes[l.to].MaxVersion {
		l.net.run.NoteVersionMismatch(l.from, l.to, encodable)
	}
	return encodable
}

// understands reports whether an undamaged frame is of the version that its link has now:
// else its connection ended with a process that was of another build.
func (l *Link) versionMatches(f []byte) bool { return f[frame.HeaderSize] == l.version() }
