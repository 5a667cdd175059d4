package simnet

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Mark records how the network has modified a frame.
type Mark uint8

const (
	intact    Mark = iota
	damaged        // corrupted, so the receiver must reject it
	shortened      // truncated, so the receiver must reject it
	Replayed       // a copy of an earlier message
)

// minMissing is the minimum number of bytes removed from a truncated frame. If fewer were removed,
// the length prefix of the next frame could happen to equal the missing bytes and make the frame
// valid again.
const minMissing = 8

// damages lists the functions that corrupt a frame at a given offset. A function may leave the
// original frame intact as a prefix of its result. Link.damage then also flips a bit in the last
// byte of that frame.
var damages = []struct {
	fault config.Fault
	to    func(f []byte, at int) []byte
}{
	{config.FaultCorrupt, func(f []byte, at int) []byte { f[at] ^= 1 << (at % 8); return f }},
	{config.FaultTruncate, func(f []byte, at int) []byte { return f[:max(min(at, len(f)-minMissing), 1)] }},
	{config.FaultCorrupt, func(f []byte, at int) []byte { clear(f[at:min(at+16, len(f))]); return f }},
	// corrupts the length prefix
	{config.FaultCorrupt, func(f []byte, at int) []byte { f[at%4] ^= 1 << (at % 8); return f }},
	// repeats a range of bytes
	{config.FaultCorrupt, func(f []byte, at int) []byte { return append(f[:at], f[at/2:]...) }},
	{config.FaultTruncate, func(f []byte, at int) []byte {
		return append(f[:min(at, len(f)-minMissing)], f[min(at+minMissing, len(f)):]...)
	}},
}

// damagePositions is the number of distinct positions in a frame that a decision can select.
const damagePositions = 4096

// damage randomly corrupts a copy of frame f. It returns the bytes to deliver and the type of
// corruption.
func (l *Link) damage(id choice.Identity, f []byte) ([]byte, Mark) {
	net := l.net
	c := net.run.Choose(id, choice.DecideFrameDamage, choice.Odds{PPM: net.opts.Corrupt, Outcomes: len(damages) * damagePositions})
	if c == 0 {
		return f, intact
	}
	c--
	d := damages[c%len(damages)]
	wrong := d.to(bytes.Clone(f), c/len(damages)*len(f)/damagePositions)
	if bytes.HasPrefix(wrong, f) {
		wrong[len(f)-1] ^= 1
	}
	net.run.Count(d.fault)
	net.run.Line(trace.Network, l.from, "frame to n%d corrupted: %d bytes instead of the original %d", l.to, len(wrong), len(f))
	if len(wrong) < len(f) {
		return wrong, shortened
	}
	return wrong, damaged
}
