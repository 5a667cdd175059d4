package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/cluster"
	"github.com/openvstorage/arakoon-go/realnet/admin"
)

// MasterPatience is more than any healthy cluster needs for a master.
const MasterPatience = time.Minute

// StartAll starts the nodes that don't run.
func StartAll(c *cluster.Cluster) error {
	var errs []error
	for _, name := range c.Names() {
		if c.PID(name) == 0 {
			errs = append(errs, c.Start(name))
		}
	}
	return errors.Join(errs...)
}

// Up starts the nodes that don't run, and waits for a master.
func Up(ctx context.Context, c *cluster.Cluster) (master string, err error) {
	if err := StartAll(c); err != nil {
		return "", err
	}
	return Master(ctx, c)
}

// Master waits for a master.
func Master(ctx context.Context, c *cluster.Cluster) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, MasterPatience)
	defer cancel()
	return c.WaitMaster(ctx)
}

// Slack is how many instances a node may be behind another one that was asked a
// moment before or after, and still count as caught up.
const Slack = 200

// Whole waits until all nodes follow one master, are connected, and have what any of
// them has committed.
func Whole(ctx context.Context, c *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, MasterPatience)
	defer cancel()
	for {
		why := broken(ctx, c)
		if why == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster is not whole: %s", why)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// broken says what is missing until a cluster is whole; nothing: "".
func broken(ctx context.Context, c *cluster.Cluster) string {
	var pages []admin.StatusPage
	commit := uint64(0)
	for _, name := range c.Names() {
		p, err := c.Brief(ctx, name)
		if err != nil {
			return err.Error()
		}
		pages, commit = append(pages, p), max(commit, p.Commit)
	}
	for _, p := range pages {
		switch {
		case p.Master == "" || p.Master != pages[0].Master:
			return p.Name + " knows another master than the others, or none"
		case len(p.Connected) != len(pages)-1:
			return p.Name + " is not connected to all peers"
		case p.Applied+Slack < commit:
			return fmt.Sprintf("%s has applied %d of %d", p.Name, p.Applied, commit)
		}
	}
	return ""
}
