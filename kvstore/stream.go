package kvstore

import (
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// StreamHeaderBytes is the length of the header that StreamBackup returns.
const StreamHeaderBytes = 3 * tree.PageSize

// StreamBackup produces the file that a Copy without an owner would build, but uses no disk. It writes
// the body of the file to w, and then returns the header, which precedes the body in the file but
// depends on all of it. The same checkpoint always yields the same bytes.
func StreamBackup(e core.Export, w io.Writer) (header []byte, err error) {
	file := &streamFile{body: w, end: StreamHeaderBytes}
	if err := (Copy{Disk: streamDisk{file: file}, Path: "backup"}).Build(e); err != nil {
		if file.err != nil {
			return nil, file.err
		}
		return nil, err
	}
	return file.header, nil
}

// streamDisk implements the methods of disk.Disk that a tree.Builder uses.
type streamDisk struct {
	disk.Disk
	file *streamFile
}

func (d streamDisk) Create(string) (disk.File, error) { return d.file, nil }
func (streamDisk) Rename(string, string) error        { return nil }
func (streamDisk) Remove(string) error                { return nil }
func (streamDisk) SyncDir(string) error               { return nil }

// streamFile implements the methods of disk.File that a tree.Builder uses.
type streamFile struct {
	disk.File
	body   io.Writer
	end    int64 // offset of the next write to the body
	header []byte
	err    error // error of body, which the Builder would report as an error of the disk
}

func (f *streamFile) WriteAt(p []byte, off int64) (n int, err error) {
	switch {
	case off == 0 && len(p) == StreamHeaderBytes:
		f.header = append(f.header[:0], p...)
		return len(p), nil
	case off != f.end:
		return 0, fmt.Errorf("kvstore: cannot stream a write at offset %d after %d bytes", off, f.end)
	}
	n, f.err = f.body.Write(p)
	f.end += int64(n)
	return n, f.err
}

func (*streamFile) Sync() error  { return nil }
func (*streamFile) Close() error { return nil }
