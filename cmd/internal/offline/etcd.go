package offline

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// LockOutEtcd makes etcd refuse to start on the data directory dir. It returns an error if the directory may hold data
// of etcd. For the layout Flat, it reports whether it has had to create the placeholder.
func LockOutEtcd(dir string, layout recovery.Layout) (created bool, err error) {
	path := filepath.Join(dir, recovery.EtcdDir)
	info, err := os.Lstat(path)
	switch {
	case err != nil: // the file is missing, or writing it reports the error
	case layout == recovery.Nested && server.ExamineDataDir(dir).EtcdData == "":
	case info.Mode().IsRegular():
		return false, nil
	case !info.IsDir() || os.Remove(path) != nil: // a link may lead to etcd's data on a volume that is not mounted
		return false, fmt.Errorf("%s may hold data of etcd. Next: give the node a directory of its own", path)
	}
	home, err := osdisk.New(dir)
	if err != nil {
		return false, err
	}
	return layout == recovery.Flat, layout.LockOutEtcd(home)
}

// DataDirOf converts home, the directory of a node's own files, to the value of etcd's flag --data-dir, which may be
// its parent. It also returns the layout of that directory.
func DataDirOf(home string) (string, recovery.Layout) {
	if filepath.Base(home) == recovery.EtcdDir {
		return filepath.Dir(filepath.Clean(home)), recovery.Nested
	}
	return home, recovery.Flat
}
