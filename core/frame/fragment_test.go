package frame

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// fragmentOf builds a fragment with correct checksums and arbitrary fields.
func fragmentOf(lane core.Lane, total, offset uint32, data []byte) []byte {
	b := append(Begin(nil, core.Version|fragmentFlag), byte(lane))
	b = binary.LittleEndian.AppendUint32(b, total)
	b = binary.LittleEndian.AppendUint32(b, offset)
	b = append(b, data...)
	End(b, 0)
	return b
}

var fullData = make([]byte, fragmentData)

// readAll returns the sizes of the frames that a stream completes, and the error that ends it.
func readAll(r *Reader, version byte) (sizes []int, err error) {
	for {
		msgs, err := r.Next(version)
		if err != nil {
			return sizes, err
		}
		if msgs != nil {
			sizes = append(sizes, len(msgs))
		}
	}
}

func TestFragment_GoldenBytes(t *testing.T) {
	b, _ := appendFragment(nil, 6, core.LaneForward, append(slices.Clone(fullData), "abc"...), fragmentData)
	require.Equal(t, []byte{
		0x86, 2, // version and lane
		0xed, 0xff, 0, 0, // total
		0xea, 0xff, 0, 0, // offset
		'a', 'b', 'c',
	}, b[HeaderSize:])
}

func TestFragment_InvalidOnesAreRejected(t *testing.T) {
	const total = 3 * fragmentData
	first := fragmentOf(1, total, 0, fullData)
	flipped := slices.Clone(first)
	flipped[100] ^= 1
	for name, c := range map[string]struct {
		stream []byte
		err    error
	}{
		"no fields":         {frameOf(core.Version | fragmentFlag), ErrMessage},
		"no data":           {fragmentOf(1, 0, 0, nil), ErrMessage},
		"unknown lane":      {fragmentOf(core.Lanes, total, 0, fullData), ErrMessage},
		"frame too long":    {fragmentOf(1, MaxBody, 0, fullData), ErrLength},
		"fragment too long": {fragmentOf(1, total, 0, make([]byte, fragmentData+1)), ErrLength},
		"not full":          {fragmentOf(1, total, 0, []byte("x")), ErrMessage},
		"beyond the end":    {fragmentOf(1, 1, 1<<31, []byte("x")), ErrMessage},
		"repeated":          {slices.Concat(first, first), ErrMessage},
		"gap":               {slices.Concat(first, fragmentOf(1, total, 2*fragmentData, fullData)), ErrMessage},
		"other total":       {slices.Concat(first, fragmentOf(1, total+1, fragmentData, fullData)), ErrMessage},
		"flipped bit":       {flipped, ErrCRC},
		"truncated":         {first[:100], io.ErrUnexpectedEOF},
	} {
		_, err := readAll(NewReader(bytes.NewReader(c.stream), MaxBody), core.Version)
		require.ErrorIs(t, err, c.err, name)
	}
}

func TestFragment_AllLanesTogetherHoldAtMostOneFrame(t *testing.T) {
	const size, limit = fragmentData + 1, 2 * fragmentData
	first := func(lane core.Lane, extra uint32) []byte { return fragmentOf(lane, size+extra, 0, fullData) }
	last := func(lane core.Lane, extra uint32) []byte {
		return fragmentOf(lane, size+extra, fragmentData, fullData[:1+extra])
	}
	const consensus, forwards = core.LaneConsensus, core.LaneForward
	for name, c := range map[string]struct {
		stream [][]byte
		want   []int
	}{
		"forward first":   {[][]byte{first(forwards, 1), first(consensus, 0), last(forwards, 1), last(consensus, 0)}, []int{size}},
		"consensus first": {[][]byte{first(consensus, 0), first(forwards, 1), last(forwards, 1), last(consensus, 0)}, []int{size}},
		"in succession":   {[][]byte{first(consensus, 0), last(consensus, 0), first(forwards, 1), last(forwards, 1)}, []int{size, size + 1}},
		"whole frame":     {[][]byte{first(forwards, 1), frameOf(core.Version, make([]byte, FragmentSize)), last(forwards, 1)}, []int{4 + FragmentSize}},
	} {
		sizes, err := readAll(NewReader(bytes.NewReader(slices.Concat(c.stream...)), limit), core.Version)
		require.ErrorIs(t, err, io.EOF, name)
		require.Equal(t, c.want, sizes, name)
	}
}

func TestFragment_TotalAloneTakesLittleMemory(t *testing.T) {
	r := NewReader(bytes.NewReader(fragmentOf(core.LaneConsensus, MaxBody-1, 0, fullData)), MaxBody)
	_, err := r.Next(core.Version)
	require.NoError(t, err)
	require.Equal(t, firstAllocation, cap(r.parts[core.LaneConsensus].msgs))
}

func TestFragment_OnlyTheFirstHasAnAddressee(t *testing.T) {
	msgs := AppendEnvelope(nil, &core.Envelope{ToInc: core.Incarnation{9}, Msg: accept(FragmentSize)})
	stream, next := appendFragment(nil, core.Version, core.LaneConsensus, msgs, 0)
	stream, _ = appendFragment(stream, core.Version, core.LaneConsensus, msgs, next)
	r := NewReader(bytes.NewReader(stream), MaxBody)
	for _, to := range []core.Incarnation{{9}, {}} {
		p, err := r.Peek()
		require.NoError(t, err)
		require.True(t, p.Fragment)
		require.Equal(t, to, p.To)
		require.NoError(t, r.Discard(MaxBody, nil))
	}
}

// FuzzFragments reads fragments with correct checksums. Each four bytes of the input select the
// lane, the total, the offset and the amount of data, in units that make valid sequences likely.
func FuzzFragments(f *testing.F) {
	f.Add([]byte{1, 3, 0, 2, 2, 4, 0, 2, 1, 3, 2, 1, 2, 4, 2, 2})
	f.Add([]byte{2, 7, 0, 2, 1, 7, 0, 2, 0, 1, 0, 1, 2, 7, 2, 2, 3, 0, 0, 0})
	f.Fuzz(func(t *testing.T, fields []byte) {
		const limit, unit = 5 * fragmentData, fragmentData / 2
		var wire bytes.Buffer
		r := NewReader(&wire, limit)
		for ; len(fields) >= 4; fields = fields[4:] {
			total := uint32(fields[1]) * unit
			wire.Write(fragmentOf(core.Lane(fields[0]), total, uint32(fields[2])*unit, fullData[:int(fields[3]%3)*unit]))
			_, err := r.Peek()
			require.NoError(t, err)
			msgs, err := r.Next(core.Version)
			if err != nil {
				return
			}
			require.Contains(t, []int{0, int(total)}, len(msgs))
			require.LessOrEqual(t, cap(r.parts[0].msgs)+cap(r.parts[1].msgs)+cap(r.parts[2].msgs), limit)
		}
	})
}
