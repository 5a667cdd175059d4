package replica

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// keep decides on the state of another log directory, for a log of this cluster (zero: a new
// log). A node that knows of no other would wait for ever to be readmitted, so it says why at once.
func (c *Config) keep(sm StateMachine, cluster core.Incarnation) error {
	if err := sm.Keep(cluster); err != nil {
		return err
	}
	setting, _ := core.DecodeSetting(sm.Setting()) // one that can't be read names no voters
	if !cluster.IsZero() || len(c.Core.Seats) > 1 || len(setting.Members.Voters) > 1 {
		return nil
	}
	return fmt.Errorf("%w (T101): the store belongs to another log directory, %v, and a cluster of one has no other copy of that log; "+
		"mount its disk, or point tlog_dir at it, or, if it is lost, move the store away, start the node, and load the store's entries (arakoon load FILE)",
		tlog.ErrForeign, sm.Owner())
}
