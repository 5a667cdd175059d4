package osdisk

import (
	"errors"
	"io"
	"os"
	"syscall"
	"unsafe"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// directAlignment is the alignment in bytes of the offset, length and memory of a direct read. It
// is a multiple of the sector size of all common drives.
const directAlignment = 4096

// OpenDirect implements disk.Disk. A direct read leaves the page cache unchanged, so an intact copy
// of a damaged block stays available for the repair. If the file system has no direct I/O, the
// cached pages are dropped before each read instead.
func (d *Disk) OpenDirect(p string) (disk.File, error) {
	f, err := d.open(p, os.O_RDONLY|directFlag)
	if err == nil && directFlag != 0 {
		return &directFile{f}, nil
	}
	if errors.Is(err, syscall.EINVAL) {
		f, err = d.open(p, os.O_RDONLY)
	}
	if err != nil {
		return nil, err
	}
	return &evictingFile{f.(*file)}, nil
}

// directFile is a file that was opened for direct I/O.
type directFile struct{ disk.File }

// ReadAt implements disk.File. It reads the aligned range that contains the requested bytes.
func (f *directFile) ReadAt(p []byte, off int64) (int, error) {
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	skip := int(off % directAlignment)
	buf := alignedBuffer(skip + len(p))
	n, err := f.File.ReadAt(buf, off-int64(skip))
	got := copy(p, buf[min(skip, n):n])
	switch {
	case got == len(p):
		return got, nil
	case off+int64(got) >= size:
		// After a short read, os.File continues at the unaligned end of the file, which some file
		// systems reject.
		return got, io.EOF
	default:
		return got, err
	}
}

// alignedBuffer returns a buffer of at least n bytes that is suitable for a direct read.
func alignedBuffer(n int) []byte {
	n = (n + directAlignment - 1) / directAlignment * directAlignment
	buf := make([]byte, n+directAlignment)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(buf))) % directAlignment)
	return buf[skip : skip+n]
}

// evictingFile is a file whose cached pages are dropped before they are read.
type evictingFile struct{ *file }

// ReadAt implements disk.File.
func (f *evictingFile) ReadAt(p []byte, off int64) (int, error) {
	skip := off % directAlignment
	dropCache(f.f, off-skip, skip+int64(len(p))+directAlignment)
	return f.file.ReadAt(p, off)
}
