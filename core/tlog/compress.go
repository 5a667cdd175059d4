package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// compressedTemp is the name of the temporary file that a segment is compressed into.
const compressedTemp = "compress.tmp"

// These constants limit the approximate amount of data that one maintenance job writes, in bytes
// and in compression blocks. Each job syncs its output, so background writes cannot delay a log
// sync for long.
const (
	sliceBytes  = 2 << 20
	sliceBlocks = sliceBytes / blockBytes
)

// compression tracks the incremental compression of one segment.
type compression struct {
	compressedHead
	batchesOffset int64 // offset of the first batch in the uncompressed segment
	writeOffset   int64 // offset of the next block in the compressed file
	// If sampleFirst is true, the compression is given up if a sample of the segment shrinks little.
	// That sets shrinksLittle.
	sampleFirst, shrinksLittle bool
}

// A segment shrinks little unless its first sampleBytes shrink by at least the factor goodRatio.
const (
	sampleBytes = 256 << 10
	goodRatio   = 4
)

// run compresses the next chunk of the segment. After the last chunk, it replaces the segment with
// the compressed file and returns true. It also returns true if it has given up after the sample.
func (c *compression) run(d disk.Disk, dir string) (done bool, err error) {
	src, err := d.Open(join(dir, segmentName(c.number)))
	if err != nil {
		return false, err
	}
	defer closeQuietly(src)
	if c.sampleFirst {
		if err := c.sample(src); err != nil || c.shrinksLittle {
			return c.shrinksLittle, err
		}
	}
	f, err := c.openTarget(d, dir, src)
	if err != nil {
		return false, err
	}
	if err = c.compressSlice(src, f); err == nil && int64(len(c.blocks)) == c.blockCount(int64(len(c.rawHeader))) {
		_, err = f.WriteAt(c.encode(), 0)
		done = true
	}
	if err == nil {
		err = failedSync(f.Sync())
	}
	err = cmp.Or(err, f.Close())
	if err != nil || !done {
		return false, err
	}
	if err := c.verify(d, dir); err != nil {
		return false, err
	}
	return true, c.publish(d, dir)
}

// sample compresses the first batches in memory to determine whether the segment shrinks little.
func (c *compression) sample(src disk.File) error {
	raw := make([]byte, min(sampleBytes, max(c.rawBytes-c.batchesOffset, 0)))
	n, err := src.ReadAt(raw, c.batchesOffset)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	c.sampleFirst = false
	c.shrinksLittle = goodRatio*len(compressBlock(nil, raw[:n])) > n
	return nil
}

// verify reads and checks the compressed file before it replaces the original. Otherwise a
// transient bad read during compression would permanently corrupt the only copy.
func (c *compression) verify(d disk.Disk, dir string) error {
	f, err := openReopening(d, join(dir, compressedTemp))
	if err != nil {
		return err
	}
	defer closeQuietly(f)
	made, err := openCompressed(f)
	if err != nil {
		return err
	}
	s := &SegmentInfo{}
	err = s.describe(&segmentFile{made, f, compressedTemp, true, made.bytes}, successorOf(d, dir, c.number), nil, true)
	if err == nil && len(s.Damage) > 0 {
		err = fmt.Errorf("%w: the compressed copy of %s failed verification, so the segment stays uncompressed until the next restart: %s", ErrDamaged, segmentName(c.number), s.Damage[0])
	}
	return err
}

// openTarget opens the temporary output file. On the first call, it reads the segment header from
// src and creates the file.
func (c *compression) openTarget(d disk.Disk, dir string, src disk.File) (disk.File, error) {
	if c.rawHeader != nil {
		return d.Open(join(dir, compressedTemp))
	}
	header := make([]byte, c.batchesOffset)
	if _, err := src.ReadAt(header, 0); err != nil {
		return nil, err
	}
	c.rawHeader = header
	// Encode a header with placeholder blocks to determine its size, which is the offset of the
	// first block.
	c.blocks = make([]block, c.blockCount(c.batchesOffset))
	c.writeOffset = int64(len(c.encode()))
	c.blocks = c.blocks[:0]
	return d.Create(join(dir, compressedTemp))
}

// compressSlice compresses the next few blocks of src, at most sliceBlocks, and writes them to f.
func (c *compression) compressSlice(src, f disk.File) error {
	// Size the buffers for the next block. No later block is larger, because only the last block
	// may be short.
	longest := max(c.blockLen(len(c.blocks)), 0)
	raw := make([]byte, longest)
	packed := make([]byte, s2.MaxEncodedLen(longest))
	for k := 0; k < sliceBlocks && int64(len(c.blocks)) < c.blockCount(c.batchesOffset); k++ {
		n := len(c.blocks)
		raw = raw[:c.blockLen(n)]
		if got, err := src.ReadAt(raw, c.batchesOffset+int64(n)*c.blockBytes); err != nil && !errors.Is(err, io.EOF) {
			return err
		} else if got < len(raw) {
			clear(raw[got:])
		}
		b := compressBlock(packed, raw)
		if _, err := f.WriteAt(b, c.writeOffset); err != nil {
			return err
		}
		c.blocks = append(c.blocks, block{c.writeOffset, uint32(len(b)), crcOf(saltCRC(c.number), b)})
		c.writeOffset += int64(len(b))
	}
	return nil
}

// publish renames the synced temporary file to its final name and then removes the uncompressed
// segment. Concurrent readers always find at least one of the two files.
func (c *compression) publish(d disk.Disk, dir string) error {
	if err := d.Rename(join(dir, compressedTemp), join(dir, compressedName(c.number))); err != nil {
		return err
	}
	if err := d.SyncDir(dir); err != nil {
		return failedSync(err)
	}
	return d.Remove(join(dir, segmentName(c.number)))
}
