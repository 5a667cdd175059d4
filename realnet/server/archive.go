package server

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

// newArchiver returns the archiver for a new Replica, or nil if the node has no backup destination.
// It does not access the destination, so an outage cannot delay or prevent the start of a node.
func (c *Config) newArchiver() (core.Archiver, error) {
	if c.BackupDestination == "" {
		return nil, nil
	}
	var dataDirs []string
	if c.Disk == nil {
		dataDirs = []string{c.resolve("."), c.resolve(c.TLogDir), c.tlxDir(), c.resolve(c.StoreDir), c.resolve(c.HeadDir)}
	}
	// Each worker of the archiver has its own handle, because a timeout interrupts the whole handle.
	var buckets []archive.Bucket
	for range 2 {
		b, err := bucket.Open(c.BackupDestination, dataDirs...)
		if err != nil {
			return nil, fmt.Errorf("realnet: cannot use backup_destination: %w", err)
		}
		buckets = append(buckets, b)
	}
	return archive.NewArchiver(archive.Options{Bucket: buckets[0], BulkBucket: buckets[1], Destination: c.BackupDestination,
		Interval: c.BackupInterval, Retention: c.BackupRetention, Rare: c.Environment.Rare}), nil
}

// InitArchive makes the master create or adopt the marker of a new or emptied backup destination.
func (s *Server) InitArchive(done func(error)) {
	s.submitAdmin(func(err error) { done(archiveRefusal(err)) }, func(r *replica.Replica, _ core.Time, tag any) { r.InitArchive(tag) })
}

// BackUp makes the master take a full backup into the backup destination. It calls progress any
// number of times, and then done after the verification. Neither callback may block.
func (s *Server) BackUp(progress func(core.BackupProgress), done func(core.FullBackup, error)) {
	tag := func(a replica.Response) {
		switch result := a.Result.(type) {
		case core.BackupProgress:
			progress(result)
		case core.FullBackup:
			done(result, a.Err)
		default:
			done(core.FullBackup{}, archiveRefusal(a.Err))
		}
	}
	if err := s.host.Do(func(r *replica.Replica, _ core.Time) { r.BackUp(tag) }); err != nil {
		done(core.FullBackup{}, err)
	}
}

// archiveRefusal marks the errors after which a client should send its request to the new master.
func archiveRefusal(err error) error {
	if errors.Is(err, replica.ErrNotMaster) || errors.Is(err, core.ErrArchiverDeposed) {
		return &replica.Refused{Reason: core.ReasonNotMaster, Text: err.Error()}
	}
	return err
}
