package check

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// checkBackupFile checks a backup that an operator has read from the node. It must hold the state after
// a chosen instance, without the users (same-state), and is a linearizable read (fresh-reads). The read
// may fail only if the node has withdrawn the backup or has found damage in its store.
func (n *node) checkBackupFile(file []byte, visible core.Instance, readErr error) *oracle.Violation {
	what := fmt.Sprintf("a backup of n%d", n.Seat)
	if readErr != nil {
		if strings.Contains(readErr.Error(), "the backup was aborted") || n.Machine.Damage() != nil {
			return nil
		}
		return oracle.Violated("response-in-time", "%s cannot be read: %v", what, readErr)
	}
	store, err := n.openBackupFile(file)
	if err != nil {
		return oracle.Violated("same-state", "%s cannot be opened: %v", what, err)
	}
	defer store.Close()
	view := store.View().(*kvstore.View)
	defer view.Release()
	stale := oracle.CheckFreshness(n.Seat, view.Applied(), visible)
	if v := n.W.Unless(stale, exception.LeaseReads, n.W.Opts.MayReadStale()); v != nil {
		return v
	}
	return n.Truth.Reference.MatchesWithoutUsers(what, view)
}

func (n *node) openBackupFile(file []byte) (*kvstore.Store, error) {
	opts := cluster.StoreOptions(&n.W.Opts, simdisk.NewMem(0), n.Truth.Cache)
	f, err := opts.Disk.Create(opts.Path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := f.WriteAt(file, 0); err != nil {
		return nil, err
	}
	return kvstore.Open(opts)
}
