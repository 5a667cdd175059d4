package recovery

import (
	"errors"
	"path"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// ErrRestoreInterrupted means that the directories belong to a restore that has not completed.
var ErrRestoreInterrupted = remedy.Wrap(
	errors.New("a restore into this node's directories was interrupted, so they hold no usable data"),
	remedy.Do("repeat %s. To give the restore up, move the files in the directories away", remedy.Command("arakoon restore")))

// stateFiles returns the existing files that hold a node's log or store.
func stateFiles(files replica.Files) (found []replica.File, err error) {
	for _, f := range files.Stores {
		if f.Path, err = kvstore.CurrentPath(f.Disk, f.Path); err != nil {
			return nil, err
		}
		present, err := disk.Exists(f.Disk, f.Path)
		if err != nil {
			return nil, err
		}
		if present {
			found = append(found, f)
		}
	}
	names, err := files.Log.List(files.LogDir)
	for _, name := range names {
		if tlog.HoldsState(name) {
			found = append(found, replica.File{Disk: files.Log, Path: path.Join(files.LogDir, name)})
		}
	}
	return found, err
}

// beginRestore durably marks the directories as those of a restore, and removes the files of an earlier
// attempt. The directories must hold no other data.
//
// An attempt that has passed its commit point is discarded too, because the new one may have another
// source or point. No client can have seen its state, since a node removes the intent file before it
// starts.
func beginRestore(files replica.Files) error {
	f, err := files.Log.Create(path.Join(files.LogDir, intentRestore))
	if err != nil {
		return err
	}
	if err := errors.Join(f.Close(), files.Log.SyncDir(files.LogDir)); err != nil {
		return err
	}
	name, err := findIntent(files)
	if err != nil {
		return err
	}
	if name != "" {
		placed, err := stateFiles(replica.Files{Log: files.Log, LogDir: files.LogDir, Stores: files.Stores[:1]})
		if err != nil {
			return err
		}
		// The intent file goes last, because only it shows that the others may be removed.
		if err := removeDurably(append(placed, replica.File{Disk: files.Log, Path: path.Join(files.LogDir, name)})...); err != nil {
			return err
		}
	}
	return removeWorkFiles(files)
}

// abandonRestore removes the files of a restore that has not reached its commit point.
func abandonRestore(files replica.Files) error {
	if err := removeWorkFiles(files); err != nil {
		return err
	}
	return removeDurably(replica.File{Disk: files.Log, Path: path.Join(files.LogDir, intentRestore)})
}

// removeDurably removes files in the given order.
func removeDurably(files ...replica.File) error {
	for _, f := range files {
		if err := f.Disk.Remove(f.Path); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
		if err := f.Disk.SyncDir(path.Dir(f.Path)); err != nil {
			return err
		}
	}
	return nil
}
