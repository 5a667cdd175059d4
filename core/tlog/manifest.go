package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// The file BASE, the manifest, says which old segments were removed since the newest segment
// began; the header of every segment says it for the time before. It has two
// slots of two pages, written in turn, each page with a copy of the following,
// padded with zeros to 4096 bytes. The slot with the higher serial counts.
//
//	offset  size  field
//	     0     8  magic "ARKBASE\n"
//	     8     4  version of the format, 1
//	    12     4  CRC32C of bytes 16..63
//	    16    16  incarnation of the log directory
//	    32     8  serial, ascending
//	    40     8  the oldest segment that counts
//	    48     8  base instance: entries below it are void
//	    56     8  zeros
//
// It is written in place, so that a full disk can't keep a log from shrinking: a
// segment is removed when the slot that says so is synced, and not before. A BASE
// that is absent or unreadable therefore says that nothing was removed since the
// newest segment began. If something was, the open finds a segment missing and fails.
const (
	baseName      = "BASE"
	baseMagic     = "ARKBASE\n"
	baseVersion   = 1
	baseLen       = 64
	baseSlotBytes = 2 * pageBytes
	baseFileBytes = 2 * baseSlotBytes
)

// manifest is one slot of the file BASE.
type manifest struct {
	incarnation core.Incarnation
	serial      uint64
	oldest      uint64
	base        core.Instance
}

// encode returns a slot.
func (m *manifest) encode() []byte {
	b := append([]byte{}, baseMagic...)
	b = endian.AppendUint32(b, baseVersion)
	b = append(b, 0, 0, 0, 0)
	b = append(b, m.incarnation[:]...)
	b = endian.AppendUint64(b, m.serial)
	b = endian.AppendUint64(b, m.oldest)
	b = endian.AppendUint64(b, uint64(m.base))
	b = append(b, make([]byte, baseLen-len(b))...)
	endian.PutUint32(b[12:], crcOf(0, b[16:]))
	b = pad(b)
	return append(b, b...)
}

// offset returns the place of a slot in the file.
func (m *manifest) offset() int64 { return int64(m.serial%2) * baseSlotBytes }

// decodeManifest reads one page, and reports whether it is an intact copy.
func decodeManifest(b []byte) (*manifest, bool) {
	f := newDecoder(b)
	magic := f.Take(8)
	version := f.U32()
	crc := f.U32()
	if len(b) < baseLen || string(magic) != baseMagic || version != baseVersion || crcOf(0, b[16:baseLen]) != crc {
		return nil, false
	}
	m := &manifest{incarnation: f.incarnation(), serial: f.U64(), oldest: f.U64(), base: core.Instance(f.U64())}
	return m, m.oldest <= maxNumber && m.base <= maxInstance+1
}

// readManifest returns the newest slot of BASE, or nil if there is none. With disk.ErrIO it
// returns the newest slot that the drive can still read.
func readManifest(d disk.Disk, dir string, incarnation core.Incarnation) (*manifest, error) {
	return readManifestInto(make([]byte, baseFileBytes), d, dir, incarnation)
}

// readManifestInto is readManifest with a buffer. It reads twice: a single wrong read could show
// only the older slot, and the next slot written would then not have the highest serial.
func readManifestInto(b []byte, d disk.Disk, dir string, incarnation core.Incarnation) (*manifest, error) {
	f, err := d.Open(join(dir, baseName))
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer closeQuietly(f)
	var newest *manifest
	for range 2 {
		if b, err = readFront(f, b[:baseFileBytes]); err != nil && !errors.Is(err, disk.ErrIO) {
			return nil, err
		}
		for page := range slices.Chunk(b, pageBytes) {
			m, ok := decodeManifest(page)
			if ok && m.incarnation == incarnation && (newest == nil || m.serial > newest.serial) {
				newest = m
			}
		}
	}
	return newest, err
}

// prepareManifest creates BASE if it is absent, while the disk has space; on a full disk the
// first removal creates it. A BASE that the drive can't read is created anew. The new segment's
// header repeats its content, and a slot that became readable again would have a higher serial
// than those written from now on.
func (l *Log) prepareManifest(names []string) error {
	if slices.Contains(names, baseName) {
		m, err := readManifestInto(l.headerBuf, l.d, l.opts.Dir, l.w.id.incarnation)
		if m != nil {
			l.upkeep.serial = m.serial
		}
		if !errors.Is(err, disk.ErrIO) {
			return err
		}
	}
	f, err := l.d.Create(join(l.opts.Dir, baseName))
	if err == nil {
		_, err = f.WriteAt(zeros[:baseFileBytes], 0)
		if err2 := f.Close(); err == nil {
			err = err2
		}
	}
	if isNoSpace(err) {
		return nil
	}
	return err
}

// writeManifest makes durable that older segments don't count any more.
func writeManifest(d disk.Disk, dir string, m *manifest) error {
	path := join(dir, baseName)
	f, err := d.Open(path)
	if errors.Is(err, disk.ErrNotExist) {
		f, err = d.Create(path)
	}
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(m.encode(), m.offset()); err == nil {
		err = failedSync(f.Sync())
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err == nil {
		err = failedSync(d.SyncDir(dir))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
