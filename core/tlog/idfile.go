package tlog

import (
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// The file ID says whose log a directory is and which segment is the newest. It
// is replaced in one step (temporary file, sync, rename, sync of the
// directory): that rename is the commit point of every open and of every roll.
// It holds two copies of the following, each padded with zeros to 4096 bytes:
//
//	offset  size  field
//	     0     8  magic "ARKLOGID"
//	     8     4  version of the format, 1 or 2
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	              version 2 only, and later ones go on like this:
//	     …     1  the lowest version (core.Version) that reads all that the log holds
//	     …     8  and the instance that brought it; 0: the cluster began with it
//	              from here on all versions:
//	     …    16  incarnation of this directory
//	     …     8  number of the newest segment; 0: none yet
//	     …     …  cluster id, node name: each u16 length and bytes
//
// It is written in version 1 while the log holds nothing that core's version 1 can't read.
// So a build that can't understand everything refuses the directory before it looks further.
const (
	idName    = "ID"
	idTemp    = "ID.tmp"
	idMagic   = "ARKLOGID"
	idVersion = 2
	idFixed   = 44
	maxIDLen  = idFixed + 9 + 2*(2+maxName)
)

type idFile struct {
	incarnation     core.Incarnation
	newest          uint64
	minVersion      byte // the lowest version that reads the log; 0: the first
	minVersionSince core.Instance
	cluster         string
	node            string
}

// requireVersion raises minVersion to the version that can read a record.
func (id *idFile) requireVersion(r *core.Record) {
	if version, since := r.Needs(); version > max(id.minVersion, 1) {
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
	b = appendStr(appendStr(b, id.cluster), id.node)
	b = idFormat.end(b)
	return append(b, b...)
}

var errID = errors.New("no ID")

var idFormat = headerFormat{magic: idMagic, version: idVersion, minLen: idFixed, maxLen: maxIDLen, errInvalid: errID}

func decodeID(b []byte) (*idFile, error) {
	f, length, version, err := idFormat.open(b)
	if errors.Is(err, errNewerSegment) {
		if err2 := newerID(b); err2 != nil {
			return nil, err2
		}
	}
	if err == nil && !allZero(b[length:]) {
		err = fmt.Errorf("%w: checksum", errID) // the CRC doesn't cover the padding
	}
	if err != nil {
		return nil, err
	}
	id := new(idFile)
	if version > 1 {
		id.minVersion, id.minVersionSince = f.U8(), core.Instance(f.U64())
	}
	id.incarnation, id.newest, id.cluster, id.node = f.incarnation(), f.U64(), f.Text(), f.Text()
	if id.minVersion > core.Version {
		return nil, newerID(b)
	}
	if f.Failed || version > 1 && id.minVersion < 2 || len(f.Rest) != 0 || id.incarnation.IsZero() || id.newest > maxNumber {
		return nil, fmt.Errorf("%w: fields", errID)
	}
	return id, nil
}

// newerID returns an error that names the version which an ID requires; nil if the ID names no
// newer one.
func newerID(b []byte) error {
	f := newDecoder(b[min(preambleLen, len(b)):])
	e := &core.NewerError{Cluster: f.U8(), Since: core.Instance(f.U64()), Speaks: core.Version}
	if f.Failed || e.Cluster <= core.Version || e.Since > maxInstance {
		return nil
	}
	return fmt.Errorf("%w (T105; %w)", e, ErrNewer)
}

// writeID replaces the file ID durably.
func writeID(d disk.Disk, dir string, id *idFile) error {
	f, err := d.Create(join(dir, idTemp))
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(id.encode(), 0); err == nil {
		err = failedSync(f.Sync())
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err == nil {
		err = d.Rename(join(dir, idTemp), join(dir, idName))
	}
	if err != nil {
		return err
	}
	return failedSync(d.SyncDir(dir))
}

// readID reads the file ID. disk.ErrNotExist if there is none; damage says what
// is wrong with one of its copies.
func readID(d disk.Disk, dir string) (id *idFile, damage string, err error) {
	return readIDInto(make([]byte, 2*pageBytes), d, dir)
}

// readIDInto is readID with memory to read into.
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
		return nil, "", damagedf("%s is unreadable (%v); "+joinAnew,
			join(dir, idName), err1)
	}
}

// join puts a file's path together; the root of a disk is ".".
func join(dir, name string) string {
	if dir == "." || dir == "" {
		return name
	}
	return dir + "/" + name
}

// closeQuietly closes a file that was only read: nothing can be lost any more.
func closeQuietly(f segmentReader) { _ = f.Close() }
