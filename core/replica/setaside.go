package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Setting the files aside takes three steps:
//
//  1. Close writes the intent file. It is the next version of the incident file, and contains the
//     suffix for the old files. Until it is durable, all files stay in place.
//  2. CompleteSetAside appends the suffix to the names of the log's files and of the store file.
//  3. CompleteSetAside renames the intent file to the incident file.
//
// Steps 2 and 3 need no disk space and are repeated after a crash. Open refuses a directory with an
// intent file, so no new file is created before all old ones have been renamed.

// Files locates the files of a node.
type Files struct {
	Log    disk.Disk
	LogDir string
	// Stores lists the store file, and any copy from which a host would restore a missing store
	// file. The files need not exist.
	Stores []File
}

// File locates a file.
type File struct {
	Disk disk.Disk
	Path string
}

// AsideSuffix returns the suffix, including its leading dot, for the files of the given incarnation
// that are set aside under label.
func AsideSuffix(label string, incarnation core.Incarnation) string {
	label = strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			return c
		}
		return '-'
	}, strings.ToLower(label))
	return fmt.Sprintf(".aside-%s-%x", label, incarnation[:4])
}

// RenameAside durably appends suffix to the names of the store files and of all files that hold the
// log. No server opens or removes files with such names. An existing file is never replaced: if a
// name is taken, a number is appended too.
//
// The caller must hold the lock on the log directory, and the files must be closed. RenameAside is
// not atomic. The caller must record its intent durably first, and repeat the call after a crash,
// before it creates any new file.
func RenameAside(files Files, suffix string) error {
	for _, f := range files.Stores {
		isStore := func(name string) bool { return name == path.Base(f.Path) }
		if err := renameMatching(f.Disk, path.Dir(f.Path), suffix, isStore); err != nil {
			return err
		}
	}
	return renameMatching(files.Log, files.LogDir, suffix, tlog.HoldsState)
}

func renameMatching(d disk.Disk, dir, suffix string, matches func(name string) bool) error {
	names, err := d.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if !matches(name) {
			continue
		}
		aside := name + suffix
		for k := 2; slices.Contains(names, aside); k++ {
			aside = fmt.Sprintf("%s%s-%d", name, suffix, k)
		}
		if err := d.Rename(path.Join(dir, name), path.Join(dir, aside)); err != nil {
			return err
		}
	}
	// Sync even if nothing matched, because a process may have been killed after its renames.
	return d.SyncDir(dir)
}

// CompleteSetAside sets the files aside if a Replica has recorded the intent to do so, and returns
// the suffix of their new names. It returns "" if there is no such intent. A host must call it
// before it opens the state machine, and must not hold the lock on the log directory.
func CompleteSetAside(files Files) (suffix string, err error) {
	d := files.Log
	intent := path.Join(files.LogDir, intentName)
	if found, err := disk.Exists(d, path.Join(files.LogDir, intentName)); !found {
		return "", err
	}
	lock, err := d.Lock(files.LogDir)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	record, err := readIncidentFile(d, intent)
	if errors.Is(err, errIncidentFile) {
		// Some files may have been renamed already, so the only safe way is forward.
		record = &incidentFile{suffix: AsideSuffix("unknown", core.Incarnation{}), joins: true}
		record.add(unreadableIncidents(intentName))
		err = record.write(d, files.LogDir, intentName)
	}
	if err == nil {
		// The intent must be durable before any rename is.
		err = d.SyncDir(files.LogDir)
	}
	if err == nil {
		err = RenameAside(files, record.suffix)
	}
	if err == nil {
		err = d.Rename(intent, path.Join(files.LogDir, incidentName))
	}
	if err == nil {
		err = d.SyncDir(files.LogDir)
	}
	if err != nil {
		return "", fmt.Errorf("cannot finish setting the log and the store aside (nothing was deleted, and the next start continues): %w", err)
	}
	return record.suffix, nil
}

// refuseIntent returns an error if the files in dir may be partly set aside.
func refuseIntent(d disk.Disk, dir string) error {
	found, err := disk.Exists(d, path.Join(dir, intentName))
	if found {
		//archcheck:allow advice because many callers wrap the errors of opening files
		return fmt.Errorf("%s shows that the log and the store are being set aside. Next: start the node, which completes this", path.Join(dir, intentName))
	}
	return err
}

// recordSetAside writes the intent file. If the disk is full, it gives up the space that the log
// has reserved. If the write still fails, all files stay in place.
func (in *incidents) recordSetAside(req *Reopen) error {
	return writeIntent(in.r.disk, in.r.cfg.Dir, in.file.clone(), AsideSuffix(req.Label, in.r.cfg.Core.Incarnation), nil)
}

// RequestSetAside records the intent to set aside the files of a node that Open has rejected. The
// next call of CompleteSetAside carries it out. The caller must hold the lock on the log directory,
// and must have established that the other nodes hold all of the data.
func RequestSetAside(files Files, suffix string, incident Incident) error {
	known, err := loadIncidents(files.Log, files.LogDir)
	if err != nil {
		return err
	}
	return writeIntent(files.Log, files.LogDir, known.file, suffix, &incident)
}

// writeIntent adds the suffix and the optional cause to record, and writes it as the intent file.
func writeIntent(d disk.Disk, dir string, record *incidentFile, suffix string, cause *Incident) error {
	record.suffix = suffix
	record.joins = true
	if cause != nil {
		incident := *cause
		incident.Text = fmt.Sprintf("%s. The old log and store are kept in the node's directories as *%s", strings.TrimSuffix(incident.Text, "."), record.suffix)
		incident.ID = record.suffix
		record.add(incident)
	}
	if err := record.writeUsingReserve(d, dir, intentName); err != nil {
		return fmt.Errorf("cannot record that the log and the store must be set aside: %w", err)
	}
	return nil
}
