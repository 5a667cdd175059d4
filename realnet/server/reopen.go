package server

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// Successor reports whether the Server has stopped in order to be reopened (see replica.Reopen).
// The caller should then pass the returned Config to Start at once. It equals the original Config,
// except that it has no listeners, which the Server has closed. Successor must not be called before
// the Done channel is closed.
func (s *Server) Successor() (cfg Config, ok bool) {
	if s.reopen == nil {
		return Config{}, false
	}
	cfg = s.original
	cfg.ClientListener = nil
	cfg.PeerListener = nil
	cfg.AdminListener = nil
	cfg.EtcdListener = nil
	cfg.recentReopens = s.reopen.Request.Recent
	cfg.pageCache = s.cfg.pageCache
	cfg.events = s.cfg.events
	cfg.tokens = s.cfg.tokens
	return cfg, true
}

// Files opens the directories of a node that is not running. Only the fields of c that locate the
// files must be set.
func (c *Config) Files() (replica.Files, error) {
	log, err := c.logDisk()
	if err != nil {
		return replica.Files{}, err
	}
	store, err := c.openStoreDisk()
	if err != nil {
		return replica.Files{}, err
	}
	return c.filesOn(log, store)
}

// filesOn locates the node's files. They include head.db, from which prepareStore would otherwise
// restore a state that was set aside.
func (c *Config) filesOn(log, store disk.Disk) (replica.Files, error) {
	files := replica.Files{Log: log, LogDir: ".", Stores: []replica.File{{Disk: store, Path: c.StoreFile}}}
	if c.keepsHead() {
		head, err := osdisk.New(c.resolve(c.HeadDir))
		if err != nil {
			return files, err
		}
		files.Stores = append(files.Stores, replica.File{Disk: head, Path: HeadFile})
	}
	return files, nil
}

// completeSetAside moves the node's files aside if a recovery or the previous Replica has recorded
// that intent.
func (s *Server) completeSetAside() error {
	c := &s.cfg
	files, err := c.filesOn(s.logDisk, s.storeDisk)
	if err != nil {
		return err
	}
	resumed, err := recovery.Resume(files, c.Environment.Rand)
	if err != nil {
		return err
	}
	if resumed != nil {
		c.Log.Warn("completed a recovery that was interrupted", "node", c.Name, "cluster_incarnation", resumed.Genesis.Cluster.String(), "old_files", "*"+resumed.Suffix)
	}
	suffix, err := replica.CompleteSetAside(files)
	if err != nil {
		return fmt.Errorf("realnet: %w", err)
	}
	if suffix != "" {
		c.Log.Warn("set the log and the store aside: the node starts empty, and the old files are never removed automatically", "node", c.Name,
			"log", c.resolve(c.TLogDir)+"/*"+suffix, "store", c.resolve(c.StoreDir)+"/"+c.StoreFile+suffix)
	}
	return nil
}
