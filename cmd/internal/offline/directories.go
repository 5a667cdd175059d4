package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Directories opens the directories of stopped nodes as Disks, and closes them together. The zero
// value is ready to use.
type Directories struct{ disks []*Disk }

// Close closes all Disks.
func (d *Directories) Close() {
	for _, disk := range d.disks {
		disk.Close()
	}
	d.disks = nil
}

// open returns a Disk for dir. It returns an error if a running node has locked the directory.
func (d *Directories) open(dir, archive string) (*Disk, error) {
	running, err := Running(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("directory %s does not exist", dir)
	case err != nil:
		return nil, err
	case running:
		return nil, fmt.Errorf("a node is running in %s: stop it first", dir)
	}
	disk, err := Open(dir, archive)
	if err == nil {
		d.disks = append(d.disks, disk)
	}
	return disk, err
}

// files opens a log directory and the store files at the given paths.
func (d *Directories) files(logDir, archive string, stores []string) (replica.Files, error) {
	log, err := d.open(logDir, archive)
	if err != nil {
		return replica.Files{}, err
	}
	files := replica.Files{Log: log, LogDir: "."}
	for _, path := range stores {
		disk, err := d.open(filepath.Dir(path), "")
		if err != nil {
			return replica.Files{}, err
		}
		files.Stores = append(files.Stores, replica.File{Disk: disk, Path: filepath.Base(path)})
	}
	return files, nil
}

// Node opens the configured directories of n.
func (d *Directories) Node(n *config.Node) (replica.Files, error) {
	if err := server.RefuseEtcdDir(n.Home); err != nil {
		return replica.Files{}, err
	}
	stores := []string{filepath.Join(n.StoreDir(), n.StoreFile())}
	if head := filepath.Join(n.HeadDir, server.HeadFile); n.HeadDir != "" && !n.Witness && fileExists(head) {
		stores = append(stores, head)
	}
	return d.files(n.TLogDir, n.TLXDir, stores)
}

// File opens a file that no running node writes, such as a backup.
func (d *Directories) File(path string) (replica.File, error) {
	disk, err := Open(filepath.Dir(path), "")
	if err != nil {
		return replica.File{}, err
	}
	d.disks = append(d.disks, disk)
	return replica.File{Disk: disk, Path: filepath.Base(path)}, nil
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// HasFiles reports whether this machine has a log or a store of n, including files that were renamed.
func HasFiles(n *config.Node) bool {
	logs, _ := os.ReadDir(n.TLogDir) // a directory that cannot be read counts as empty
	return HasStore(n) || slices.ContainsFunc(logs, func(e fs.DirEntry) bool { return tlog.HoldsState(e.Name()) })
}

// HasStore reports whether this machine has a store of n, including one that was renamed.
func HasStore(n *config.Node) bool {
	stores, _ := os.ReadDir(n.StoreDir()) // a directory that cannot be read counts as empty
	return slices.ContainsFunc(stores, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), n.StoreFile()) })
}

// ClusterOf returns the cluster to which the files of the stopped node n belong. It returns zero if this
// machine has no store of n, or if the node has not joined a cluster or its files cannot be read.
func ClusterOf(n *config.Node) core.Incarnation {
	if !fileExists(filepath.Join(n.StoreDir(), n.StoreFile())) {
		return core.Incarnation{}
	}
	var dirs Directories
	defer dirs.Close()
	files, err := dirs.Node(n)
	if err != nil {
		return core.Incarnation{}
	}
	return recovery.ClusterOf(files)
}

// IsOnlyMember reports whether the files of the stopped node n show that its cluster has no other member.
func IsOnlyMember(n *config.Node, clusterID string) bool {
	members, _ := Members(n, clusterID) // files that cannot be read show nothing
	return len(members) == 1
}

// Members returns the members that the files of the stopped node n record. It returns none if the files cannot be
// interpreted, and an error if they cannot be opened.
func Members(n *config.Node, clusterID string) ([]core.Member, error) {
	var dirs Directories
	defer dirs.Close()
	files, err := dirs.Node(n)
	if err != nil {
		return nil, err
	}
	plan, err := recovery.Examine(recovery.Options{ClusterID: clusterID, Sources: []recovery.Source{{Files: files}},
		Survivor: core.Member{Name: n.Name}})
	if err != nil {
		return nil, nil
	}
	defer plan.Close()
	return plan.Members, nil
}

// Find opens the files of one node, which may be in root or in directories below it. The store file
// must be named after one of the given nodes, be the only other file that ends in .db, or be head.db.
func (d *Directories) Find(root string, nodes []string) (replica.Files, error) {
	var logDirs, archives, named, unnamed, heads []string
	err := filepath.WalkDir(root+string(filepath.Separator), func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return ignoreLostAndFound(path, err)
		}
		if store, isNew := strings.CutSuffix(path, ".db"+kvstore.NewSuffix); isNew && !fileExists(store+".db") {
			path = store + ".db" // see kvstore.CurrentPath
		}
		node, isStore := strings.CutSuffix(filepath.Base(path), ".db")
		switch name := e.Name(); {
		case e.IsDir():
		case name == server.HeadFile:
			heads = append(heads, path)
		case isStore && slices.Contains(nodes, node):
			named = append(named, path)
		case isStore:
			unnamed = append(unnamed, path)
		case tlog.HoldsState(name) && tlog.Archived(name):
			archives = append(archives, filepath.Dir(path))
		case tlog.HoldsState(name):
			logDirs = append(logDirs, filepath.Dir(path))
		}
		return nil
	})
	if err != nil {
		return replica.Files{}, err
	}
	if len(named) == 0 && len(unnamed) == 1 {
		named = unnamed
	}
	logDirs = slices.Compact(slices.Sorted(slices.Values(logDirs)))
	switch {
	case len(logDirs) > 1 || len(named) > 1:
		return replica.Files{}, errors.New("the directory contains the files of several nodes. Next: pass the directory of each node separately")
	case len(logDirs)+len(named)+len(heads) == 0:
		return replica.Files{}, errors.New("the directory contains neither a log nor a store")
	}
	logDir := cmp.Or(append(logDirs, root)...)
	archives = slices.DeleteFunc(archives, func(dir string) bool { return dir == logDir })
	files, err := d.files(logDir, cmp.Or(archives...), slices.Concat(named, heads))
	if err != nil {
		return files, err
	}
	interrupted, err := recovery.Interrupted(files)
	if interrupted {
		return files, errors.New("a recovery of these files was interrupted. Next: repeat arakoon cluster recover on that node")
	}
	return files, err
}

// ignoreLostAndFound returns err unless it concerns the directory of that name at the root of a file
// system, which only root can read.
func ignoreLostAndFound(path string, err error) error {
	if filepath.Base(path) == "lost+found" {
		return nil
	}
	return err
}
