package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/xxh3"
)

// Every object is a container: a preamble, frames, and a last frame that holds the SHA-256 hash of
// all bytes before it. Integers are little-endian.
//
//	preamble:  "ARAKOON" | object type u8 | format version u8
//	frame:     frame type u8 | stored length u32 | length u32 | payload CRC32C u32 | header CRC32C u32 | payload
//
// The checksums of a frame let a reader trust the first frames without reading the rest, and keep it
// from decompressing damaged data. The hash detects frames that are missing or out of order.
//
// In fastFormat, the 16 bytes of its XXH3 hash take the place of each payload in the input of SHA-256. Only
// full backups use that format, from protocol version 8 on.
const (
	magic            = "ARAKOON"
	firstFormat      = 1
	fastFormat       = 2
	preambleBytes    = len(magic) + 2
	frameHeaderBytes = 1 + 4*4
	// maxFrameBytes exceeds the largest log entry and the largest chunk of a snapshot.
	maxFrameBytes = 256 << 20
	// minCompressedBytes is the size below which a payload is not worth compressing.
	minCompressedBytes = 512
)

// The types of objects.
const (
	typeMarker       = 'M'
	typeTimeline     = 'H'
	typeBackup       = 'B'
	typeVerification = 'V'
	typeSegment      = 'S'
)

// The types of frames.
const (
	framePlain = 1 + iota
	frameZstd
	frameEnd
)

// Checksum is the SHA-256 hash that ends an object.
type Checksum [sha256.Size]byte

// String returns the checksum in hexadecimal.
func (c Checksum) String() string { return hex.EncodeToString(c[:]) }

// DamageError reports an object that is missing, truncated or corrupt. Other errors of this package
// mean that the storage could not be read, so the object may still be intact.
type DamageError struct {
	Object  string
	Problem string // a phrase that follows the name, such as "is truncated"
}

// Error implements the error interface.
func (e *DamageError) Error() string { return e.Object + " " + e.Problem }

func damaged(object, format string, args ...any) *DamageError {
	return &DamageError{Object: object, Problem: fmt.Sprintf(format, args...)}
}

// asDamage returns the *DamageError in err, or nil if there is none.
func asDamage(err error) *DamageError {
	damage, _ := errors.AsType[*DamageError](err)
	return damage
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// The codecs are safe for concurrent use, start no goroutines, and allocate their tables on first use.
// Their constructors fail only for invalid options.
var (
	compressor, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2),
		zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<20))
	decompressor, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(maxFrameBytes))
)

// containerHash computes the Checksum of a container.
type containerHash struct {
	hash.Hash
	format byte
}

func newContainerHash(preamble []byte) containerHash {
	h := containerHash{Hash: sha256.New(), format: preamble[preambleBytes-1]}
	h.Write(preamble)
	return h
}

func (h containerHash) addFrame(header, stored []byte) {
	h.Write(header)
	if h.format == fastFormat {
		sum := xxh3.Hash128(stored).Bytes()
		stored = sum[:]
	}
	h.Write(stored)
}

// containerWriter encodes a container into a buffer, which the caller may drain between frames.
type containerWriter struct {
	buf  []byte
	hash containerHash
}

func newContainerWriter(objectType, format byte) *containerWriter {
	preamble := append([]byte(magic), objectType, format)
	return &containerWriter{buf: preamble, hash: newContainerHash(preamble)}
}

// add appends a frame, which is compressed if that makes it shorter.
func (w *containerWriter) add(payload []byte) {
	start := len(w.buf)
	body := start + frameHeaderBytes
	w.buf = slices.Grow(w.buf, frameHeaderBytes+len(payload))[:body]
	frameType := byte(frameZstd)
	if len(payload) >= minCompressedBytes {
		w.buf = compressor.EncodeAll(payload, w.buf)
	}
	if len(w.buf) == body || len(w.buf)-body >= len(payload) {
		frameType = framePlain
		w.buf = append(w.buf[:body], payload...)
	}
	putFrameHeader(w.buf[start:], frameType, len(payload))
	w.hash.addFrame(w.buf[start:body], w.buf[body:])
}

// end appends the last frame.
func (w *containerWriter) end() Checksum {
	sum := Checksum(w.hash.Sum(nil))
	frame := append(make([]byte, frameHeaderBytes), sum[:]...)
	putFrameHeader(frame, frameEnd, len(sum))
	w.buf = append(w.buf, frame...)
	return sum
}

// drain returns the bytes that were encoded since the last call. They are valid until the next frame
// is added.
func (w *containerWriter) drain() []byte {
	data := w.buf
	w.buf = w.buf[:0]
	return data
}

func putFrameHeader(frame []byte, frameType byte, length int) {
	stored := frame[frameHeaderBytes:]
	frame[0] = frameType
	binary.LittleEndian.PutUint32(frame[1:], uint32(len(stored)))
	binary.LittleEndian.PutUint32(frame[5:], uint32(length))
	binary.LittleEndian.PutUint32(frame[9:], crc32.Checksum(stored, castagnoli))
	binary.LittleEndian.PutUint32(frame[13:], crc32.Checksum(frame[:13], castagnoli))
}

// containerReader decodes and checks a container.
type containerReader struct {
	name     string
	from     io.Reader
	hash     containerHash
	offset   int64
	stored   []byte   // reusable buffer for compressed payloads
	checksum Checksum // set once the last frame has been read
}

func newContainerReader(name string, from io.Reader, objectType byte) (*containerReader, error) {
	r := &containerReader{name: name, from: from}
	var preamble [preambleBytes]byte
	if err := r.fill(preamble[:]); err != nil {
		return nil, err
	}
	if string(preamble[:len(magic)]) != magic || preamble[len(magic)] != objectType {
		return nil, damaged(name, "is damaged or is not of the expected kind: it begins with %q", preamble[:])
	}
	if version := preamble[len(magic)+1]; version != firstFormat && version != fastFormat {
		return nil, damaged(name, "is damaged or was written by a newer release: its format is %d, "+
			"and this binary reads formats %d and %d", version, firstFormat, fastFormat)
	}
	r.hash = newContainerHash(preamble[:])
	return r, nil
}

// fill reads exactly len(p) bytes. It does not use io.ReadFull, whose result does not distinguish a
// short object from a broken connection.
func (r *containerReader) fill(p []byte) error {
	for len(p) > 0 {
		n, err := r.from.Read(p)
		r.offset += int64(n)
		p = p[n:]
		switch {
		case len(p) == 0:
		case err == io.EOF:
			return damaged(r.name, "is truncated after %d bytes", r.offset)
		case err != nil:
			return fmt.Errorf("reading %s: %w", r.name, err)
		}
	}
	return nil
}

// next returns the payload of the next frame, reusing the memory of into. It returns io.EOF once the
// whole container has proved to be intact.
func (r *containerReader) next(into []byte) ([]byte, error) {
	start := r.offset
	var header [frameHeaderBytes]byte
	if err := r.fill(header[:]); err != nil {
		return nil, err
	}
	frameType := header[0]
	storedLength := binary.LittleEndian.Uint32(header[1:])
	length := binary.LittleEndian.Uint32(header[5:])
	if binary.LittleEndian.Uint32(header[13:]) != crc32.Checksum(header[:13], castagnoli) || storedLength > length || length > maxFrameBytes {
		return nil, r.corrupt(start)
	}
	payload := slices.Grow(into[:0], int(length))[:storedLength]
	stored := payload
	if frameType == frameZstd {
		r.stored = slices.Grow(r.stored[:0], int(storedLength))[:storedLength]
		stored = r.stored
	}
	if err := r.fill(stored); err != nil {
		return nil, err
	}
	if binary.LittleEndian.Uint32(header[9:]) != crc32.Checksum(stored, castagnoli) {
		return nil, r.corrupt(start)
	}
	var err error
	switch frameType {
	case frameEnd:
		return nil, r.finish(stored)
	case frameZstd:
		payload, err = decompressor.DecodeAll(stored, payload[:0])
	case framePlain:
	default:
		return nil, r.corrupt(start)
	}
	if err != nil || len(payload) != int(length) {
		return nil, r.corrupt(start)
	}
	r.hash.addFrame(header[:], stored)
	return payload, nil
}

// need returns the payload of a frame that must be present.
func (r *containerReader) need() ([]byte, error) {
	payload, err := r.next(nil)
	if err == io.EOF {
		return nil, r.malformed()
	}
	return payload, err
}

func (r *containerReader) finish(sum []byte) error {
	if !bytes.Equal(sum, r.hash.Sum(nil)) {
		return damaged(r.name, "is damaged: its contents do not match its checksum")
	}
	end := r.offset
	err := r.fill(make([]byte, 1))
	if err == nil {
		return damaged(r.name, "is damaged: it continues after its end at byte %d", end)
	}
	if asDamage(err) == nil {
		return err
	}
	r.checksum = Checksum(sum)
	return io.EOF
}

func (r *containerReader) corrupt(offset int64) error {
	return damaged(r.name, "is damaged: the block at byte %d has a wrong checksum", offset)
}

func (r *containerReader) malformed() error {
	return damaged(r.name, "is damaged: its contents are malformed")
}

// opener is the part of a Bucket that is needed to read objects.
type opener interface {
	Open(name string) (io.ReadCloser, error)
}

// openObject opens an object that should exist.
func openObject(b opener, name string) (io.ReadCloser, error) {
	from, err := b.Open(name)
	if errors.Is(err, ErrNotFound) {
		return nil, damaged(name, "is missing")
	}
	return from, err
}
