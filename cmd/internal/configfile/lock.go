package configfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Lock waits until no other command is changing the configuration file at path or its certificates.
// The caller must call unlock when it has finished. Lock creates the file's directory if necessary.
func Lock(path string) (unlock func(), err error) {
	if err := safepath.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	// The configuration file is replaced by renaming, so it cannot carry the lock itself.
	name := path + ".lock"
	for {
		f, err := safepath.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, err
		}
		held, err := lockCurrent(f)
		if held {
			// A leftover file is harmless, and closing releases the lock in any case.
			return func() { _ = errors.Join(safepath.Remove(name), f.Close()) }, nil
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, fmt.Errorf("cannot lock %s: %w", name, err)
		}
	}
}

// lockCurrent locks f. It returns false if the previous holder has removed the file in the meantime.
func lockCurrent(f *os.File) (bool, error) {
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); errors.Is(err, unix.EINTR) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	locked, err := f.Stat()
	if err != nil {
		return false, err
	}
	current, err := os.Stat(f.Name())
	return err == nil && os.SameFile(locked, current), nil
}
