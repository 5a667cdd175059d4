package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// The manifest, a file named BASE, records which old segments were removed since the newest segment
// was created. Earlier removals are recorded in the segment headers. The file has two slots that
// are written alternately, and the slot with the higher serial number is current. A slot consists
// of two pages, each containing a copy of the following, padded with zeros to 4096 bytes:
//
//	offset  size  field
//	     0     8  magic "ARKBASE\n"
//	     8     4  format version, 1
//	    12     4  CRC32C of bytes 16..63
//	    16    16  incarnation of the log directory
//	    32     8  serial number, incremented for each removal
//	    40     8  number of the oldest live segment
//	    48     8  base instance, below which entries are obsolete
//	    56     8  zeros
//
// The file is updated in place, so that the log can shrink even when the disk is full. A segment is
// removed only after the slot that records its removal is synced. A missing or unreadable manifest
// is taken to mean that nothing was removed since the newest segment was created. If that is wrong,
// Open finds that a segment is missing and fails.
const (
	baseName      = "BASE"
	baseMagic     = "ARKBASE\n"
	baseVersion   = 1
	baseLen       = 64
	baseSlotBytes = 2 * pageBytes
	baseFileBytes = 2 * baseSlotBytes
)

// manifest is the decoded content of one slot of the BASE file.
type manifest struct {
	incarnation core.Incarnation
	serial      uint64
	oldest      uint64
	base        core.Instance
}

// encode returns the on-disk form of the slot, which consists of two identical pages.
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

// offset returns the position in the manifest file at which m is written. Successive manifests
// alternate between two slots.
func (m *manifest) offset() int64 { return int64(m.serial%2) * baseSlotBytes }

// decodeManifest decodes one page of the BASE file and reports whether it is valid.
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

// readManifest returns the newest valid slot of the BASE file, or nil if there is none. If part of
// the file is unreadable, it returns the newest readable slot along with disk.ErrIO.
func readManifest(d disk.Disk, dir string, incarnation core.Incarnation) (*manifest, error) {
	return readManifestInto(make([]byte, baseFileBytes), d, dir, incarnation)
}

// readManifestInto is like readManifest but uses b as its read buffer. It reads the file twice,
// because a transient bad read could hide the newer of the two slots. The next manifest would then
// be written with a serial number that is too low.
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
		if b, err = readPrefix(f, b[:baseFileBytes]); err != nil && !errors.Is(err, disk.ErrIO) {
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

// prepareManifest loads the manifest's serial number, or creates the BASE file if it does not
// exist. If the disk is full, creation is left to the first segment removal.
//
// A file that fails with an I/O error is recreated. This loses nothing, because the new segment's
// header contains the same information. Keeping the file would be unsafe, because a slot that
// became readable again could have a higher serial number than the slots written from now on.
func (l *Log) prepareManifest(names []string) error {
	if slices.Contains(names, baseName) {
		m, err := readManifestInto(l.headerBuf, l.d, l.opts.Dir, l.w.id.incarnation)
		if m != nil {
			l.maintenance.serial = m.serial
		}
		if !errors.Is(err, disk.ErrIO) {
			return err
		}
	}
	f, err := l.d.Create(join(l.opts.Dir, baseName))
	if err == nil {
		_, err = f.WriteAt(zeros[:baseFileBytes], 0)
		err = cmp.Or(err, f.Close())
	}
	if isNoSpace(err) {
		return nil
	}
	return err
}

// writeManifest writes m to its slot in the BASE file and syncs it. Afterwards, segments older than
// m.oldest may be removed.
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
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = failedSync(d.SyncDir(dir))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
