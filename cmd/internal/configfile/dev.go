package configfile

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// devFileName is the file in the user's state directory that holds the path of the development
// cluster's configuration. Its content counts only while "arakoon dev" holds a lock on the file, so
// a killed process leaves no stale default behind.
const devFileName = ".dev"

// AnnounceDev makes the configuration file at the absolute path the user's last default, until the
// result is closed. It returns an error if another development cluster is announced already.
func AnnounceDev(path string) (io.Closer, error) {
	if StateDir() == "" {
		return nil, errors.New("this user has no home directory")
	}
	dirErr := safepath.MkdirAll(StateDir(), 0o700)
	f, err := safepath.OpenFile(filepath.Join(StateDir(), devFileName), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, cmp.Or(dirErr, err)
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil {
		_, err = f.WriteString(path)
		err = cmp.Or(err, f.Truncate(int64(len(path))))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// RunningDev returns the configuration file of the user's running development cluster, or "".
func RunningDev() string {
	f, err := os.Open(filepath.Join(StateDir(), devFileName))
	if err != nil {
		return ""
	}
	defer func() { _ = osdisk.Unlock(f) }() // nothing was written
	if safepath.Check(f.Name()) != nil || unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != unix.EWOULDBLOCK {
		return ""
	}
	path, _ := io.ReadAll(f) // after an error, the caller reports that no cluster is specified
	return string(path)
}
