package datafile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

// Format classifies a file by its first bytes.
type Format uint8

const (
	formatOther       Format = iota
	FormatBackup             // written by "arakoon backup create"
	FormatStore              // a store file, which may be a backup by "backup create --store-file"
	FormatEtcd               // a bbolt database, which may be a snapshot by "etcdctl snapshot save"
	formatArchivePart        // an object of an archive other than a full backup
	FormatDump               // text that begins with DumpBegin
	formatGzip               // a bundle, or any other file that gzip has compressed
	formatLog                // a file of the transaction log
	formatConfig             // a configuration file that begins with [global]
)

// DumpBegin is the beginning of the first line of a dump.
const DumpBegin = "# arakoon dump"

// probeBytes is the number of bytes that FormatOf reads. It allows for comments in a configuration file.
const probeBytes = 4096

// formats describes each Format, in the order in which FormatOf tries them.
var formats = []struct {
	format  Format
	matches func(begin []byte) bool
	name    string
	next    string // the commands that accept such a file
}{
	{FormatBackup, archive.IsBackup, "a backup",
		"inspect the backup with arakoon backup list or arakoon backup verify, found a new cluster with " +
			"arakoon restore, or extract keys with arakoon backup export"},
	{formatArchivePart, archive.IsObject, "one object of a backup archive",
		"pass the directory of the whole archive to arakoon backup verify or arakoon restore"},
	{FormatStore, tree.HasMagic, "a store file",
		"inspect the store with arakoon node inspect store --verify, or found a new cluster with arakoon restore"},
	{format: FormatEtcd, matches: etcdsnapshot.HasMagic}, // see EtcdSnapshotRefusal
	{FormatDump, beginsWith(DumpBegin), "a dump", "write its keys to a running cluster with arakoon load"},
	{formatGzip, beginsWith("\x1f\x8b"), "a bundle or another compressed file",
		"install a bundle with arakoon install, or decompress any other file with gunzip"},
	{formatLog, beginsWith("ARKTLOG\n"), "one file of a transaction log",
		"pass its directory to arakoon node inspect log --verify or arakoon node inspect log --dump"},
	{formatConfig, regexp.MustCompile(`^(\s*#.*\n)*\s*\[global\]\r?\n`).Match, "a configuration file",
		"pass the file with --config"},
}

func beginsWith(magic string) func([]byte) bool {
	return func(begin []byte) bool { return bytes.HasPrefix(begin, []byte(magic)) }
}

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
	var begin [probeBytes]byte
	n, err := f.ReadAt(begin[:], 0)
	if err != nil && err != io.EOF {
		return formatOther, 0, err
	}
	for _, known := range formats {
		if known.matches(begin[:n]) {
			return known.format, info.Size(), nil
		}
	}
	return formatOther, info.Size(), nil
}

// EtcdSnapshotRefusal is the error of the commands that cannot use an etcd snapshot.
func EtcdSnapshotRefusal(name string) error {
	return term.UsageErrorf(
		"%s is an etcd snapshot, which this command cannot read. Next: check the file with arakoon backup verify, "+
			"or found a cluster from it with arakoon restore. Both take the path of the file", name)
}

// RefuseWrongKind returns an error if path has a known format that is not accepted. The error names the
// commands for that format. wanted describes the expected input, such as "a store file".
//
// The caller reports any other problem. In particular, an unrecognized file may be a damaged one of the right kind.
func RefuseWrongKind(path, wanted string, accepted ...Format) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	format, _, _ := FormatOf(path)
	for _, known := range formats {
		switch {
		case known.format != format || slices.Contains(accepted, format):
		case format == FormatEtcd:
			return EtcdSnapshotRefusal(path)
		default:
			return fmt.Errorf("%s is not %s but %s. Next: %s", path, wanted, known.name, known.next)
		}
	}
	return nil
}

// ExplainConfigError replaces a syntax error in a configuration file if the file is of another kind. It returns
// any other error unchanged.
func ExplainConfigError(err error) error {
	if invalid, ok := errors.AsType[*config.Error](err); ok {
		return cmp.Or(RefuseWrongKind(invalid.File, "a configuration file", formatConfig), err)
	}
	return err
}
