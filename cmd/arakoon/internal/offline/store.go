package offline

import (
	"fmt"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Store says what a store's file holds.
type Store struct {
	Instance core.Instance    // of its newest checkpoint
	Cluster  core.Incarnation // zero: it doesn't say
	Copied   bool             // it was built from a checkpoint, and nothing was added since
}

// DescribeStore reads the first pages of a store's file.
func DescribeStore(path string) (Store, error) {
	d, err := Open(filepath.Dir(path), "")
	if err != nil {
		return Store{}, err
	}
	defer d.Close()
	f, err := d.Open(filepath.Base(path)) // kvstore.Open takes a missing file for a new store
	if err != nil {
		return Store{}, err
	}
	_ = f.Close() // nothing was written
	s, err := kvstore.Open(kvstore.Options{Disk: d, Path: filepath.Base(path)})
	if err != nil {
		return Store{}, err
	}
	return Store{Instance: s.Applied(), Cluster: s.Cluster(), Copied: s.Installed()}, s.Close()
}

// CheckStore is DescribeStore for a file of which every page is in order.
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
