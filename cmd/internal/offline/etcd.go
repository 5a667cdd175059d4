package offline

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// memberFileText is the content of the file that takes the place of etcd's directory "member".
const memberFileText = `This directory holds the data of Arakoon, which etcd cannot read. This file makes etcd refuse to start,
because it would otherwise serve an empty store. See docs/guides/etcd-binary.md for the way back to etcd.
Removing this file does not remove the data. To empty the node, remove the whole directory.
`

// LockOutEtcd makes etcd refuse to start on the directory of a node. It reports whether it has had to create the file
// for that, and returns an error if anything but an empty directory has the file's name.
func LockOutEtcd(dir string) (created bool, err error) {
	path := filepath.Join(dir, "member")
	info, err := os.Lstat(path)
	switch {
	case err != nil: // the file is missing, or writing it reports the error
	case info.Mode().IsRegular():
		return false, nil
	case !info.IsDir() || os.Remove(path) != nil: // a link may lead to etcd's data on a volume that is not mounted
		return false, fmt.Errorf("%s may hold data of etcd. Next: give the node a directory of its own", path)
	}
	return true, safepath.WriteFile(path, []byte(memberFileText), 0o644)
}
