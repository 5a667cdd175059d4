package ocaml

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"

	"github.com/klauspost/compress/snappy"
)

// MaxEntryBytes is the maximum size of a log entry, and of a key or value in a store. It is twice
// the default limit of the OCaml Arakoon.
const MaxEntryBytes = 64 << 20

// maxBlockBytes is the maximum size of a snappy block, both compressed and decompressed. The OCaml
// Arakoon closes a block at 2 MiB, but always puts at least two entries in it.
const maxBlockBytes = 4<<20 + 2*MaxEntryBytes

// Entry is a log entry. Its checksum covers the body but not the instance number. The encoding is:
//
//	instance int64 | CRC-32C of the body, not inverted | int32 length | body
type Entry struct {
	Position
	Instance int64 // zero-based
	Value    Value
	marked   bool // the entry has a marker, written when the node started or stopped
}

const entryHeaderBytes = 16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// snappyHeader is the signature at the start of a .tlx file.
const snappyHeader = "\x06\x00\x00\x00snappy"

// readLogFile calls visit for each entry of a log file, and stops at the first error. The extension
// of name determines the container format.
func readLogFile(name string, r io.Reader, visit func(*Entry) error) error {
	in := bufio.NewReaderSize(r, 64<<10)
	at := Position{File: name}
	switch filepath.Ext(name) {
	case ".tlog":
		return readEntries(in, at, visit)
	case ".tlc":
		return container{numberBytes: 4, unpack: unpackBzip2}.readBlocks(in, at, visit)
	case ".tlf":
		return container{numberBytes: 8, unpack: unpackBzip2}.readBlocks(in, at, visit)
	}
	header, err := readBytes(in, len(snappyHeader))
	if err != nil {
		return at.unreadable("the header", err)
	}
	if string(header) != snappyHeader {
		return at.corrupt("the file does not have the .tlx header of the OCaml Arakoon")
	}
	at.Offset = int64(len(header))
	return container{numberBytes: 8, unpack: unpackSnappy}.readBlocks(in, at, visit)
}

// readEntries calls visit for each entry of a .tlog file or a decompressed block.
func readEntries(in io.Reader, at Position, visit func(*Entry) error) error {
	offset := &at.Offset
	if at.InBlock {
		offset = &at.Unpacked
	}
	header := make([]byte, entryHeaderBytes)
	for {
		if _, err := io.ReadFull(in, header); err == io.EOF {
			return nil
		} else if err != nil {
			return at.unreadable("the header of an entry", err)
		}
		e, length, err := readEntry(in, header, at)
		if err == nil {
			err = visit(e)
		}
		if err != nil {
			return err
		}
		*offset += entryHeaderBytes + int64(length)
	}
}

// readEntry reads and verifies the body that follows an entry header. It returns the entry and the
// length of the body.
func readEntry(in io.Reader, header []byte, at Position) (*Entry, int, error) {
	e := &Entry{Position: at, Instance: int64(binary.LittleEndian.Uint64(header))}
	sum := binary.LittleEndian.Uint32(header[8:])
	length := binary.LittleEndian.Uint32(header[12:])
	switch {
	case e.Instance == 0 && sum == 0 && length == 0:
		return nil, 0, at.corrupt("found zeros instead of an entry, which is typical after a power loss")
	case e.Instance < 0 || e.Instance >= End || length > MaxEntryBytes:
		return nil, 0, at.corrupt("invalid entry header with instance %d and length %d (the limit is %d MiB)", e.Instance, length, MaxEntryBytes>>20)
	}
	body, err := readBytes(in, int(length))
	if err != nil {
		return nil, 0, at.unreadable(fmt.Sprintf("the entry of instance %d", e.Instance), err)
	}
	if ^crc32.Checksum(body, castagnoli) != sum {
		return nil, 0, at.corrupt("the entry of instance %d does not match its checksum", e.Instance)
	}
	if e.Value, e.marked, err = decodeValue(body); err != nil {
		return nil, 0, at.corrupt("the entry of instance %d is malformed: %v", e.Instance, err)
	}
	return e, len(body), nil
}

// container describes a compressed log format, which is a sequence of blocks with this layout:
//
//	number | int32 length | compressed entries
//
// An 8-byte number is the last instance in the block. A 4-byte number is an entry count, which is
// ignored because the OCaml Arakoon wrote it incorrectly.
type container struct {
	numberBytes int
	unpack      func(packed *io.LimitedReader) (io.Reader, error)
}

func (c container) readBlocks(in io.Reader, at Position, visit func(*Entry) error) error {
	header := make([]byte, c.numberBytes+4)
	for {
		if _, err := io.ReadFull(in, header); err == io.EOF {
			return nil
		} else if err != nil {
			return at.unreadable("the header of a block", err)
		}
		length := int64(binary.LittleEndian.Uint32(header[c.numberBytes:]))
		last, err := c.readBlock(&io.LimitedReader{R: in, N: length}, at, visit)
		if err != nil {
			return err
		}
		if c.numberBytes == 8 && last >= 0 && last != int64(binary.LittleEndian.Uint64(header)) {
			return at.corrupt("the block ends with instance %d, but its header specifies %d", last, int64(binary.LittleEndian.Uint64(header)))
		}
		at.Offset += int64(len(header)) + length
	}
}

// readBlock calls visit for each entry of a block. It returns the last instance in the block, or -1
// if the block is empty.
func (c container) readBlock(packed *io.LimitedReader, at Position, visit func(*Entry) error) (last int64, err error) {
	entries, err := c.unpack(packed)
	if err != nil {
		return 0, at.unreadable("a block", err)
	}
	last = -1
	inside := at
	inside.InBlock = true
	err = readEntries(entries, inside, func(e *Entry) error {
		last = e.Instance
		return visit(e)
	})
	if err == nil && packed.N > 0 {
		err = at.unreadable("a block", io.ErrUnexpectedEOF)
	}
	return last, err
}

// unpackBzip2 returns a streaming decompressor, so bzip2 blocks need no size limit.
func unpackBzip2(packed *io.LimitedReader) (io.Reader, error) {
	return bufio.NewReader(bzip2.NewReader(packed)), nil
}

// maxSnappyRatio is an upper bound on snappy's compression ratio. At best, snappy encodes 64 bytes
// in 3.
const maxSnappyRatio = 22

func unpackSnappy(packed *io.LimitedReader) (io.Reader, error) {
	errSize := errors.New("invalid block size")
	if packed.N > maxBlockBytes {
		return nil, errSize
	}
	b, err := readBytes(packed, int(packed.N))
	if err != nil {
		return nil, err
	}
	if n, err := snappy.DecodedLen(b); err != nil || n > maxBlockBytes || n/maxSnappyRatio > len(b) {
		return nil, errSize
	}
	b, err = snappy.DecodeStrict(nil, b)
	return bytes.NewReader(b), err
}
