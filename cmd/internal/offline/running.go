package offline

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Running reports whether a running node holds the lock on dir. It does not modify the directory
// and does not require write permission.
func Running(dir string) (bool, error) {
	f, err := os.Open(dir)
	if err != nil {
		return false, err
	}
	defer func() { _ = osdisk.Unlock(f) }() // nothing was written
	err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return true, nil
	}
	return false, err
}
