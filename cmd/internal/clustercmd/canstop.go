package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// canStopInterval is the polling interval of waitCanStop.
const canStopInterval = 200 * time.Millisecond

// waitCanStop waits until the named node can be stopped safely. It returns the reason if ctx is done first, or if the
// cluster always requires the node. Unless the argument patient is true, it waits no longer than "arakoon status" for
// a voter that does not respond.
func waitCanStop(ctx context.Context, c *client.Client, cfg *config.Config, name string, patient bool) error {
	start := time.Now()
	var why error
	var applied uint64 // by the master at its first response
	for ctx.Err() == nil {
		cluster := diagnose(nodeStatuses(ctx, c, cfg, true))
		if cluster.Local.Serving {
			applied = cmp.Or(applied, cluster.Local.Health.Applied)
		}
		err := cluster.CanStop(name, applied)
		if err == nil || errors.Is(err, diagnosis.ErrRequired) {
			return err
		}
		// If ctx has interrupted the queries, the previous reason is more informative.
		if why == nil || ctx.Err() == nil {
			why = err
		}
		if !patient && errors.Is(why, diagnosis.ErrNoResponse) && time.Since(start) >= connect.PingTimeout {
			break
		}
		time.Sleep(canStopInterval)
	}
	return fmt.Errorf("%v. Next: run arakoon status, and try again when all nodes are healthy. To wait for that, "+
		"pass a longer --timeout", cmp.Or(why, ctx.Err()))
}
