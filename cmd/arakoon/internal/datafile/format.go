package datafile

import (
	"io"
	"os"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

// Format classifies a file by its first bytes.
type Format uint8

const (
	formatOther       Format = iota
	FormatBackup             // written by "arakoon backup create"
	FormatStore              // a store file, which may be a backup by "arakoon node backup"
	FormatEtcd               // a bbolt database, which may be a snapshot by "etcdctl snapshot save"
	formatArchivePart        // an object of an archive other than a full backup
)

// FormatOf returns the format and the size of a regular file.
func FormatOf(path string) (format Format, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return formatOther, 0, err
	}
	defer func() { _ = f.Close() }() // opened read-only
	info, err := f.Stat()
	if err != nil {
		return formatOther, 0, err
	}
	var begin [etcdsnapshot.MagicSize]byte
	n, err := f.ReadAt(begin[:], 0)
	switch {
	case err != nil && err != io.EOF:
		return formatOther, 0, err
	case archive.IsBackup(begin[:n]):
		return FormatBackup, info.Size(), nil
	case archive.IsObject(begin[:n]):
		return formatArchivePart, info.Size(), nil
	case tree.HasMagic(begin[:n]):
		return FormatStore, info.Size(), nil
	case etcdsnapshot.HasMagic(begin[:n]):
		return FormatEtcd, info.Size(), nil
	default:
		return formatOther, info.Size(), nil
	}
}

// EtcdSnapshotRefusal is the error of the commands that cannot use an etcd snapshot.
func EtcdSnapshotRefusal(name string) error {
	return term.UsageErrorf(
		"%s is an etcd snapshot, which this command cannot read. Next: check the file with arakoon backup verify, "+
			"or found a cluster from it with arakoon restore. Both take the path of the file", name)
}

// RefuseEtcdSnapshot returns an error if path is an etcd snapshot. The caller reports any other problem
// with the file.
func RefuseEtcdSnapshot(path string) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	if format, _, _ := FormatOf(path); format == FormatEtcd {
		return EtcdSnapshotRefusal(path)
	}
	return nil
}
