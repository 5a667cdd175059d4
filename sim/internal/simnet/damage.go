package simnet

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Mark says what has been done to a frame on its way.
type Mark uint8

const (
	intact    Mark = iota
	damaged        // it must not be accepted
	shortened      // nor this one, of which bytes are missing
	Replayed       // it comes out of the archive
)

// minMissing is how many bytes are missing at least of a shortened frame. The beginning of the
// next frame, which is its length, could be the very ones that fewer would leave out.
const minMissing = 8

// damages are the ways to damage a frame, each at a place in it. What they return
// may begin with the frame as it was: then a bit of its last byte is turned.
var damages = []struct {
	fault config.Fault
	to    func(f []byte, at int) []byte
}{
	{config.FaultCorrupt, func(f []byte, at int) []byte { f[at] ^= 1 << (at % 8); return f }},
	{config.FaultTruncate, func(f []byte, at int) []byte { return f[:max(min(at, len(f)-minMissing), 1)] }},
	{config.FaultCorrupt, func(f []byte, at int) []byte { clear(f[at:min(at+16, len(f))]); return f }},
	{config.FaultCorrupt, func(f []byte, at int) []byte { f[at%4] ^= 1 << (at % 8); return f }}, // its length
	{config.FaultCorrupt, func(f []byte, at int) []byte { return append(f[:at], f[at/2:]...) }}, // a piece comes twice
	{config.FaultTruncate, func(f []byte, at int) []byte {
		return append(f[:min(at, len(f)-minMissing)], f[min(at+minMissing, len(f)):]...)
	}},
}

// damagePositions is how many places in a frame a decision can name.
const damagePositions = 4096

// damage returns what arrives of a frame.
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
	net.run.Line(trace.Network, l.from, "its frame for n%d is damaged: %d of %d bytes", l.to, len(wrong), len(f))
	if len(wrong) < len(f) {
		return wrong, shortened
	}
	return wrong, damaged
}
