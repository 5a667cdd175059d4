package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Store identifies a store file on a read-only disk.
type Store struct {
	*offline.Disk
	Name string
}

// OpenStore opens the store file in args, or that of the named node in the configuration. It refuses a
// file that a running node may modify. The caller must close the result.
func OpenStore(a *term.App, args []string, node string) (Store, error) {
	var dir, name string
	switch {
	case len(args) == 1 && node == "":
		if err := RefuseWrongKind(args[0], "a store file", FormatStore); err != nil {
			return Store{}, err
		}
		if info, err := os.Stat(args[0]); err == nil && info.IsDir() {
			return Store{}, term.UsageErrorf("%s is a directory: pass the store file NODE.db", args[0])
		}
		dir, name = filepath.Split(args[0])
		dir = cmp.Or(dir, ".")
	case len(args) == 1 || node == "" || connect.ConfigPath(a) == "":
		return Store{}, term.UsageErrorf("specify one store: pass either its file, or --config FILE and --node NAME")
	default:
		n, err := connect.ConfiguredNode(a, node)
		if err != nil {
			return Store{}, err
		}
		dir, name = n.StoreDir(), n.StoreFile()
	}
	running, err := offline.Running(dir)
	if err != nil {
		return Store{}, err
	}
	d, err := offline.Open(dir, "")
	if err != nil {
		return Store{}, err
	}
	if running && !isHeadCopy(dir, name) {
		d.Close()
		return Store{}, fmt.Errorf(
			"a running node is using %s and may modify the store: stop the node, or inspect a backup", dir)
	}
	return Store{d, name}, nil
}

// isHeadCopy reports whether the named file is a head.db snapshot that is safe to read while its
// node runs. A snapshot is only ever replaced atomically. The head.db of a witness does not
// qualify, because it is modified in place.
func isHeadCopy(dir, name string) bool {
	if name != server.HeadFile {
		return false
	}
	s, err := offline.DescribeStore(filepath.Join(dir, name))
	return err == nil && s.Copied
}

// StoreError wraps tree.ErrDamaged in term.ErrIntegrity, so that a corrupt store results in exit code 9.
func StoreError(err error) error {
	if errors.Is(err, tree.ErrDamaged) {
		return fmt.Errorf("%w: %w", term.ErrIntegrity, err)
	}
	return err
}

// DescribeStoreKeys summarizes the contents of a store file. It mentions the etcd key space, because
// the store of a cluster that serves only etcd clients would otherwise appear to be empty.
func DescribeStoreKeys(nativeKeys uint64, etcd bool) string {
	if etcd {
		return fmt.Sprintf("the etcd key space and %d native keys", nativeKeys)
	}
	return fmt.Sprintf("%d keys", nativeKeys)
}

// RecoveryCacheBytes is the size of the page cache for replaying a log offline.
const RecoveryCacheBytes = 32 << 20

// RecoveryOptions returns the options of the state machine that replays the log of a stopped node.
func RecoveryOptions(a *term.App, cfg *config.Config) kvstore.Options {
	return kvstore.Options{Functions: a.Functions, Cache: tree.NewCache(RecoveryCacheBytes),
		CheckpointEntries: uint64(cfg.CheckpointEntries), CheckpointBytes: uint64(cfg.CheckpointBytes)}
}
