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

// MaxEntryBytes bounds an entry of the log, and a key or value of a store. It is twice what
// the OCaml Arakoon allows by default.
const MaxEntryBytes = 64 << 20

// maxBlockBytes bounds a block of snappy, packed or not: it is closed at 2 MiB, but has two entries at least.
const maxBlockBytes = 4<<20 + 2*MaxEntryBytes

// Entry is an entry of the log. Its checksum covers the body only, not the instance:
//
//	instance int64 | CRC-32C of the body, not inverted | int32 length | body
type Entry struct {
	Place
	Instance int64 // from 0
	Value    Value
	marked   bool // a start or stop has written it
}

const entryHeaderBytes = 16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// snappyHeader begins a .tlx file.
const snappyHeader = "\x06\x00\x00\x00snappy"

// readLogFile gives every entry of a file to visit, until that fails. The name says which container it is.
func readLogFile(name string, r io.Reader, visit func(*Entry) error) error {
	in := bufio.NewReaderSize(r, 64<<10)
	at := Place{File: name}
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
		return at.damage("it doesn't begin as a .tlx of the OCaml Arakoon does")
	}
	at.Offset = int64(len(header))
	return container{numberBytes: 8, unpack: unpackSnappy}.readBlocks(in, at, visit)
}

// readEntries reads entries to the end of a .tlog or of an unpacked block.
func readEntries(in io.Reader, at Place, visit func(*Entry) error) error {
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

// readEntry reads the body that follows a header, and returns its length too.
func readEntry(in io.Reader, header []byte, at Place) (*Entry, int, error) {
	e := &Entry{Place: at, Instance: int64(binary.LittleEndian.Uint64(header))}
	sum := binary.LittleEndian.Uint32(header[8:])
	length := binary.LittleEndian.Uint32(header[12:])
	switch {
	case e.Instance == 0 && sum == 0 && length == 0:
		return nil, 0, at.damage("zeros stand in place of an entry, as a power loss leaves them")
	case e.Instance < 0 || e.Instance >= End || length > MaxEntryBytes:
		return nil, 0, at.damage("no entry has instance %d and %d bytes; at most %d MiB are read", e.Instance, length, MaxEntryBytes>>20)
	}
	body, err := readBytes(in, int(length))
	if err != nil {
		return nil, 0, at.unreadable(fmt.Sprintf("the entry of instance %d", e.Instance), err)
	}
	if ^crc32.Checksum(body, castagnoli) != sum {
		return nil, 0, at.damage("the entry of instance %d doesn't match its checksum", e.Instance)
	}
	if e.Value, e.marked, err = decodeValue(body); err != nil {
		return nil, 0, at.damage("the entry of instance %d is malformed: %v", e.Instance, err)
	}
	return e, len(body), nil
}

// container is a kind of archive. Each block of it is
//
//	number | int32 length | entries, packed
//
// A number of 8 bytes is the block's last instance. One of 4 is a count that was written wrongly.
type container struct {
	numberBytes int
	unpack      func(packed *io.LimitedReader) (io.Reader, error)
}

func (c container) readBlocks(in io.Reader, at Place, visit func(*Entry) error) error {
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
			return at.damage("the block ends with instance %d, its header says %d", last, int64(binary.LittleEndian.Uint64(header)))
		}
		at.Offset += int64(len(header)) + length
	}
}

// readBlock returns the block's last instance; -1 if it has none.
func (c container) readBlock(packed *io.LimitedReader, at Place, visit func(*Entry) error) (last int64, err error) {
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

// unpackBzip2 unpacks as the entries are read, so a block may have any size.
func unpackBzip2(packed *io.LimitedReader) (io.Reader, error) {
	return bufio.NewReader(bzip2.NewReader(packed)), nil
}

// maxSnappyRatio is more than snappy can pack: three bytes stand for 64 at most.
const maxSnappyRatio = 22

func unpackSnappy(packed *io.LimitedReader) (io.Reader, error) {
	errSize := errors.New("it claims an impossible size")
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
