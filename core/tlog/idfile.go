package tlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/le"
)

// The ID file records the node that owns a log directory and the number of the newest segment. It
// is replaced atomically by writing and syncing a temporary file, renaming it and syncing the
// directory. The rename is the commit point of every Open and every roll. The file contains two
// copies of the following, each padded with zeros to 4096 bytes:
//
//	offset  size  field
//	     0     8  magic "ARKLOGID"
//	     8     4  format version, 1 or 2
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	              Version 2 and all later versions:
//	     …     1  lowest core.Version that can read the whole log
//	     …     8  instance that introduced that version, or 0 if the cluster started with it
//	              All versions:
//	     …    16  incarnation of this directory
//	     …     8  number of the newest segment, or 0 if there is none
//	     …     …  cluster ID and node name, each a u16 length and bytes
//	              Only if the newest segment has a margin (see margin.go):
//	     …     1  the value 1
//
// Format version 1 is used until the log holds a record that requires a protocol version, which is
// normally the genesis. A binary that is too old for the log rejects the directory before it reads
// any segment.
const (
	idName    = "ID"
	idTemp    = "ID.tmp"
	idMagic   = "ARKLOGID"
	idVersion = 2
	idFixed   = 44
	maxIDLen  = idFixed + 9 + 2*(2+maxName) + 1
)

type idFile struct {
	incarnation     core.Incarnation
	newest          uint64
	minVersion      byte // lowest protocol version that can read the log, or 0 for any
	minVersionSince core.Instance
	cluster         string
	node            string
	margin          bool // true if the newest segment has a margin
}

// requireVersion raises minVersion, if necessary, to the lowest version that can read r.
func (id *idFile) requireVersion(r *core.Record) {
	if version, since := r.MinVersion(); version > id.minVersion {
		id.minVersion = version
		id.minVersionSince = since
	}
}

func (id *idFile) encode() []byte {
	h := idFormat
	if id.minVersion == 0 {
		h.version = 1
	}
	b := h.begin()
	if id.minVersion != 0 {
		b = endian.AppendUint64(append(b, id.minVersion), uint64(id.minVersionSince))
	}
	b = append(b, id.incarnation[:]...)
	b = endian.AppendUint64(b, id.newest)
	b = le.AppendText(le.AppendText(b, id.cluster), id.node)
	if id.margin {
		b = append(b, 1)
	}
	b = idFormat.end(b)
	return append(b, b...)
}

var errID = errors.New("invalid ID file")

var idFormat = headerFormat{magic: idMagic, oldest: 1, version: idVersion,
	minLen: idFixed, maxLen: maxIDLen, errInvalid: errID}

func decodeID(b []byte) (*idFile, error) {
	f, length, version, err := idFormat.open(b)
	if errors.Is(err, errNewerSegment) {
		if err2 := newerID(b); err2 != nil {
			return nil, err2
		}
	}
	if err == nil && !allZero(b[length:]) {
		err = fmt.Errorf("%w: non-zero padding", errID) // the padding is not covered by the CRC
	}
	if err != nil {
		return nil, err
	}
	id := new(idFile)
	if version > 1 {
		id.minVersion = f.U8()
		id.minVersionSince = core.Instance(f.U64())
	}
	id.incarnation = f.incarnation()
	id.newest = f.U64()
	id.cluster = f.Text()
	id.node = f.Text()
	if id.minVersion > core.Version {
		return nil, cmp.Or(newerID(b), fmt.Errorf("%w: malformed version requirement", errID))
	}
	if id.minVersion >= marginSince && bytes.Equal(f.Rest, []byte{1}) {
		id.margin = f.U8() == 1
	}
	if f.Failed || version > 1 && id.minVersion < 2 || len(f.Rest) != 0 || id.incarnation.IsZero() || id.newest > maxNumber {
		return nil, fmt.Errorf("%w: malformed fields", errID)
	}
	return id, nil
}

// newerID returns an error that states the version required by the encoded ID file b, or nil if b
// does not require a version newer than core.Version or the requirement is malformed.
func newerID(b []byte) error {
	f := newDecoder(b[min(preambleLen, len(b)):])
	e := &core.NewerError{Cluster: f.U8(), Since: core.Instance(f.U64()), MaxVersion: core.Version}
	if f.Failed || e.Cluster <= core.Version || e.Since > maxInstance {
		return nil
	}
	return fmt.Errorf("%w (T105; %w)", e, ErrNewer)
}

// writeID atomically and durably replaces the ID file.
func writeID(d disk.Disk, dir string, id *idFile) error {
	f, err := d.Create(join(dir, idTemp))
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(id.encode(), 0); err == nil {
		err = failedSync(f.Sync())
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		err = d.Rename(join(dir, idTemp), join(dir, idName))
	}
	if err != nil {
		return err
	}
	return failedSync(d.SyncDir(dir))
}

// readID reads the ID file. It returns disk.ErrNotExist if the file does not exist. If only one of
// the two copies is corrupt, readID succeeds and describes the problem in damage.
func readID(d disk.Disk, dir string) (id *idFile, damage string, err error) {
	return readIDInto(make([]byte, 2*pageBytes), d, dir)
}

// readIDInto is like readID but uses b as its read buffer.
func readIDInto(b []byte, d disk.Disk, dir string) (id *idFile, damage string, err error) {
	f, err := d.Open(join(dir, idName))
	if err != nil {
		return nil, "", err
	}
	defer closeQuietly(f)
	n, err := f.ReadAt(b[:2*pageBytes], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, "", err
	}
	one, err1 := decodeID(b[:min(n, pageBytes)])
	two, err2 := decodeID(b[min(n, pageBytes):n])
	switch {
	case err1 == nil && err2 == nil:
		return one, "", nil
	case err1 == nil:
		return one, fmt.Sprintf("second copy of ID: %v", err2), nil
	case err2 == nil:
		return two, fmt.Sprintf("first copy of ID: %v", err1), nil
	case errors.Is(err1, ErrNewer):
		return nil, "", err1
	case errors.Is(err1, errNewerSegment):
		return nil, "", newerFile(join(dir, idName), err1)
	default:
		return nil, "", damagedf("%s is unreadable (%v)", join(dir, idName), err1)
	}
}

// join returns the path of the file name in dir. A dir of "." or "" is the root of the disk.
func join(dir, name string) string {
	if dir == "." || dir == "" {
		return name
	}
	return dir + "/" + name
}

// closeQuietly closes f and ignores the error. Use it only where a failed close cannot lose data,
// such as for a file that was only read.
func closeQuietly(f segmentReader) { _ = f.Close() }
