package watch

import "encoding/binary"

// Part is a Batch on its way, or a stretch of one. A message is any number of parts, each
//
//	flags u8, instance u64, length u32, the cluster's 16 bytes if Reset is set, changes
type Part struct {
	Place          ResumeToken
	Reset, Content bool   // as in Batch
	More           bool   // the batch goes on in the next part, unless that has Reset set
	Changes        []byte // encoded; with More it may end within a change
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

// AppendPart appends a part to a message.
func AppendPart(b []byte, p Part) []byte {
	b = append(b, flagIf(p.Reset, flagReset)|flagIf(p.Content, flagContent)|flagIf(p.Place.Partial, flagPartial)|flagIf(p.More, flagMore))
	b = binary.LittleEndian.AppendUint64(b, p.Place.Instance)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(p.Changes)))
	if p.Reset {
		b = append(b, p.Place.Cluster[:]...)
	}
	return append(b, p.Changes...)
}

// cutPart reads the first part of a message. cluster is that of the parts before it.
func cutPart(b []byte, cluster [16]byte) (p Part, rest []byte, err error) {
	if len(b) < partHeadBytes || b[0] >= flagsEnd {
		return p, nil, ErrMalformed
	}
	flags, instance, size, rest := b[0], binary.LittleEndian.Uint64(b[1:]), binary.LittleEndian.Uint32(b[9:]), b[partHeadBytes:]
	p = Part{Place: ResumeToken{cluster, instance, flags&flagPartial != 0}, Reset: flags&flagReset != 0, Content: flags&flagContent != 0, More: flags&flagMore != 0}
	if p.Reset {
		if len(rest) < len(cluster) {
			return p, nil, ErrMalformed
		}
		rest = rest[copy(p.Place.Cluster[:], rest):]
	}
	if uint64(size) > uint64(len(rest)) {
		return p, nil, ErrMalformed
	}
	p.Changes = rest[:size]
	return p, rest[size:], nil
}
