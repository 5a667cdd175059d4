package devcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// The default directory of a development cluster has a predictable name in a shared location. If
// another user had prepared it, that user would own the private keys, and could use symbolic links
// to make the nodes write to any file of the caller.

// claimDir creates dir if necessary. It returns an error if another user owns or could replace the
// directory, a file in it, or a part of the path that leads to it.
func claimDir(dir string) error {
	err := cmp.Or(safepath.MkdirAll(dir, 0o755), safepath.Check(dir))
	if err == nil {
		err = filepath.WalkDir(dir+"/", checkDevFile) // the slash makes WalkDir follow a link
	}
	if err != nil {
		return fmt.Errorf("cannot use the directory %s: %w. Next: choose another --dir", dir, err)
	}
	return nil
}

// checkDevFile is the fs.WalkDirFunc that checks the contents of the cluster's directory.
func checkDevFile(path string, _ fs.DirEntry, err error) error {
	err = cmp.Or(err, safepath.Check(path))
	if errors.Is(err, fs.ErrNotExist) { // a running node has deleted the file
		return nil
	}
	return err
}
