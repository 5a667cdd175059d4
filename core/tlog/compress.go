package tlog

import (
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// compressedTemp is the compressed segment that is being written.
const compressedTemp = "compress.tmp"

// How much one job of upkeep reads or writes, about: it syncs what it wrote, so that
// the log's own sync never waits behind more.
const (
	sliceBytes  = 2 << 20
	sliceBlocks = sliceBytes / blockBytes
)

// compression is a segment that is being compressed, a slice at a time.
type compression struct {
	compressedHead
	batchesOffset int64 // of the segment's first batch
	writeOffset   int64 // of the next block, in the new file
}

// run compresses a slice; done when the compressed segment is in place.
func (c *compression) run(d disk.Disk, dir string) (done bool, err error) {
	src, err := d.Open(join(dir, segmentName(c.number)))
	if err != nil {
		return false, err
	}
	defer closeQuietly(src)
	f, err := c.openTarget(d, dir, src)
	if err != nil {
		return false, err
	}
	done = false
	if err = c.compressSlice(src, f); err == nil && int64(len(c.blocks)) == c.blockCount(int64(len(c.rawHeader))) {
		_, err = f.WriteAt(c.encode(), 0)
		done = true
	}
	if err == nil {
		err = failedSync(f.Sync())
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err != nil || !done {
		return false, err
	}
	if err := c.verify(d, dir); err != nil {
		return false, err
	}
	return true, c.publish(d, dir)
}

// verify reads the compressed file back before it replaces the only copy. Otherwise one wrong
// read during the compression would become permanent damage.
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
	err = s.describe(&segmentFile{made, f, compressedTemp, true, made.bytes}, successorOf(d, dir, c.number), true)
	if err == nil && len(s.Damage) > 0 {
		err = fmt.Errorf("%w: %s is not in order, and stays uncompressed until the next start: %s", ErrDamaged, segmentName(c.number), s.Damage[0])
	}
	return err
}

// openTarget opens the file that is written; the first slice makes it.
func (c *compression) openTarget(d disk.Disk, dir string, src disk.File) (disk.File, error) {
	if c.rawHeader != nil {
		return d.Open(join(dir, compressedTemp))
	}
	header := make([]byte, c.batchesOffset)
	if _, err := src.ReadAt(header, 0); err != nil {
		return nil, err
	}
	c.rawHeader = header
	c.blocks = make([]block, c.blockCount(c.batchesOffset)) // their number sets the length of the header
	c.writeOffset = int64(len(c.encode()))
	c.blocks = c.blocks[:0]
	return d.Create(join(dir, compressedTemp))
}

// compressSlice compresses the next blocks.
func (c *compression) compressSlice(src, f disk.File) error {
	longest := max(c.blockLen(len(c.blocks)), 0) // of those that are left: only the last may be shorter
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
		b := s2.Encode(packed, raw)
		if _, err := f.WriteAt(b, c.writeOffset); err != nil {
			return err
		}
		c.blocks = append(c.blocks, block{c.writeOffset, uint32(len(b)), crcOf(salted(c.number), b)})
		c.writeOffset += int64(len(b))
	}
	return nil
}

// publish puts the compressed segment, which is synced, in the place of the other.
// A reader finds one of the two at any time.
func (c *compression) publish(d disk.Disk, dir string) error {
	if err := d.Rename(join(dir, compressedTemp), join(dir, compressedName(c.number))); err != nil {
		return err
	}
	if err := d.SyncDir(dir); err != nil {
		return failedSync(err)
	}
	return d.Remove(join(dir, segmentName(c.number)))
}
