package offline

import (
	"fmt"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Store holds the metadata of a store file.
type Store struct {
	Instance core.Instance    // instance of the latest checkpoint
	Cluster  core.Incarnation // zero if the file does not record its cluster
	Copied   bool             // the file was installed from a checkpoint and has not been updated since
	IsBackup bool             // the file belongs to no node
	Keys     uint64           // number of native keys
	Etcd     bool             // the file contains the etcd key space
}

// DescribeStore returns the metadata of the store file at path. It only reads the first pages of
// the file.
func DescribeStore(path string) (Store, error) {
	d, err := Open(filepath.Dir(path), "")
	if err != nil {
		return Store{}, err
	}
	defer d.Close()
	// Check that the file exists, because kvstore.Open would treat a missing file as a new store.
	f, err := d.Open(filepath.Base(path))
	if err != nil {
		return Store{}, err
	}
	_ = f.Close() // read-only
	s, err := kvstore.Open(kvstore.Options{Disk: d, Path: filepath.Base(path)})
	if err != nil {
		return Store{}, err
	}
	described := Store{Instance: s.Applied(), Cluster: s.Cluster(), Copied: s.Installed(), IsBackup: s.Owner().IsZero(), Keys: s.Stats().Keys}
	described.Etcd = s.Stats().TwoTrees
	return described, s.Close()
}

// CheckStore is like DescribeStore, but first verifies every page of the file and returns an error
// if any page is corrupt.
func CheckStore(path string) (Store, error) {
	d, err := Open(filepath.Dir(path), "")
	if err != nil {
		return Store{}, err
	}
	defer d.Close()
	report, err := tree.Check(d, filepath.Base(path), nil)
	if err != nil {
		return Store{}, err
	}
	if !report.Clean() {
		return Store{}, fmt.Errorf("%s is damaged: page %d: %s", path, report.Findings[0].Page, report.Findings[0].Text)
	}
	return DescribeStore(path)
}
