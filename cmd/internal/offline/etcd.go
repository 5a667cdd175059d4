package offline

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// LockOutEtcd makes etcd refuse to start on the directory of a node. It reports whether it has had to create the file
// for that, and returns an error if anything but an empty directory has the file's name.
func LockOutEtcd(dir string) (created bool, err error) {
	path := filepath.Join(dir, recovery.EtcdDir)
	info, err := os.Lstat(path)
	switch {
	case err != nil: // the file is missing, or writing it reports the error
	case info.Mode().IsRegular():
		return false, nil
	case !info.IsDir() || os.Remove(path) != nil: // a link may lead to etcd's data on a volume that is not mounted
		return false, fmt.Errorf("%s may hold data of etcd. Next: give the node a directory of its own", path)
	}
	home, err := osdisk.New(dir)
	if err != nil {
		return false, err
	}
	return true, recovery.LockOutEtcd(home)
}
