package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
)

// version returns the highest protocol version that both ends of the link support. It returns 0 if
// either end requires a higher version, in which case they cannot connect.
func (l *Link) version() byte {
	from, to := l.net.processes[l.from], l.net.processes[l.to]
	if v := min(from.MaxVersion, to.MaxVersion); v >= max(from.ClusterVersion, to.ClusterVersion) {
		return v
	}
	return 0
}

// setVersion sets env.Version to the link's protocol version and reports whether the message can be
// encoded in that version.
func (l *Link) setVersion(env *core.Envelope) bool {
	env.Version = l.version()
	encodable := env.Version != 0 && env.EncodableIn(env.Version)
	if !encodable || l.net.processes[l.from].MaxVersion != l.net.processes[l.to].MaxVersion {
		l.net.run.NoteVersionMismatch(l.from, l.to, encodable)
	}
	return encodable
}

// versionMatches reports whether an intact frame uses the link's current protocol version. A
// mismatch means that one end has restarted with a different binary, so the connection that carried
// the frame is closed.
func (l *Link) versionMatches(f []byte) bool { return f[frame.HeaderSize] == l.version() }
