package watch

import "encoding/binary"

// Part is the wire form of a Batch, or of a fragment of a large Batch. A message consists of any
// number of parts, each encoded as
//
//	flags u8, instance u64, length u32, the cluster's 16 bytes if Reset is set, changes
type Part struct {
	Token          ResumeToken
	Reset, Content bool // same meaning as in Batch
	// More indicates that the batch continues in the next part. If the next part has Reset set, the
	// incomplete batch is discarded instead.
	More bool
	// Changes holds the encoded changes. If More is set, it may end in the middle of a change.
	Changes []byte
}

const (
	flagReset = 1 << iota
	flagContent
	flagPartial
	flagMore
	flagsEnd
)

const partHeadBytes = 1 + 8 + 4

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// AppendPart appends the encoding of p to the message b.
func AppendPart(b []byte, p Part) []byte {
	b = append(b, flagIf(p.Reset, flagReset)|flagIf(p.Content, flagContent)|flagIf(p.Token.Partial, flagPartial)|flagIf(p.More, flagMore))
	b = binary.LittleEndian.AppendUint64(b, p.Token.Instance)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(p.Changes)))
	if p.Reset {
		b = append(b, p.Token.Cluster[:]...)
	}
	return append(b, p.Changes...)
}

// cutPart decodes the first part of the message b and returns the remaining bytes. Only a part with
// Reset set carries the cluster's ID, so other parts inherit it from the cluster argument.
func cutPart(b []byte, cluster [16]byte) (p Part, rest []byte, err error) {
	if len(b) < partHeadBytes || b[0] >= flagsEnd {
		return p, nil, ErrMalformed
	}
	flags := b[0]
	instance := binary.LittleEndian.Uint64(b[1:])
	size := binary.LittleEndian.Uint32(b[9:])
	rest = b[partHeadBytes:]
	p = Part{Token: ResumeToken{cluster, instance, flags&flagPartial != 0}, Reset: flags&flagReset != 0, Content: flags&flagContent != 0, More: flags&flagMore != 0}
	if p.Reset {
		if len(rest) < len(cluster) {
			return p, nil, ErrMalformed
		}
		rest = rest[copy(p.Token.Cluster[:], rest):]
	}
	if uint64(size) > uint64(len(rest)) {
		return p, nil, ErrMalformed
	}
	p.Changes = rest[:size]
	return p, rest[size:], nil
}
