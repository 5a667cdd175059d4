package recovery

import (
	"errors"
	"path"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Layout is the arrangement of a node's files in a data directory of etcd. Its value is the path of the node's home
// within that directory. In each layout, a placeholder makes etcd refuse to start. See startup.Directory.Layout for
// the choice.
type Layout string

const (
	// Nested keeps the files inside EtcdDir, as etcd does, because scripts test for that directory, remove it and
	// replace it. The placeholder is EtcdDatabase.
	Nested Layout = EtcdDir
	// Flat is the layout of release 0.4.0, which keeps the files in the data directory itself. The placeholder is a
	// regular file named EtcdDir.
	Flat Layout = "."
)

// The paths within a data directory.
const (
	EtcdDir      = "member"
	EtcdDatabase = EtcdDir + "/snap/db"
	EtcdLogDir   = EtcdDir + "/wal"
	// DisabledEtcdDir is the name of EtcdDir after a conversion has begun.
	DisabledEtcdDir = "member.etcd"
)

// PlaceholderHeader distinguishes the placeholder of the layout Nested from a database of etcd. It must never change.
const PlaceholderHeader = "This is not a database of etcd. It is a placeholder of Arakoon.\n"

const nestedText = PlaceholderHeader + `The data is in the parent directory, and etcd cannot read it. A copy of this file is NO BACKUP: use etcdctl snapshot save.
This file makes etcd refuse to start, because it would otherwise serve an empty store.
See docs/guides/etcd-binary.md for the way back to etcd.
`

const flatText = `This directory holds the data of Arakoon, which etcd cannot read. This file makes etcd refuse to start,
because it would otherwise serve an empty store. See docs/guides/etcd-binary.md for the way back to etcd.
Removing this file does not remove the data. To empty the node, remove the whole directory.
`

// LockOutEtcd durably creates the placeholder in the data directory d. It never replaces a database of etcd.
func (l Layout) LockOutEtcd(d disk.Disk) error {
	if l == Flat {
		return writeDurably(d, EtcdDir, flatText)
	}
	snap := path.Dir(EtcdDatabase)
	if err := errors.Join(d.SyncDir("."), d.MkdirAll(snap), d.MkdirAll(EtcdLogDir)); err != nil {
		return err
	}
	if exists, err := disk.Exists(d, EtcdDatabase); exists || err != nil {
		return errors.Join(err, d.SyncDir(snap))
	}
	// The file must appear at once, because etcd would turn an empty one into a database.
	const temp = EtcdDatabase + ".tmp"
	if err := writeDurably(d, temp, nestedText); err != nil {
		return err
	}
	return errors.Join(d.Rename(temp, EtcdDatabase), d.SyncDir(snap))
}

func writeDurably(d disk.Disk, name, text string) error {
	if err := disk.WriteFile(d, name, []byte(text)); err != nil {
		return err
	}
	return d.SyncDir(path.Dir(name))
}
