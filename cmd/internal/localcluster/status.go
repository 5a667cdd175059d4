package localcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// StatusTimeout is the timeout for a request to a node's admin port. It is a variable only so that tests
// can raise it.
var StatusTimeout = 2 * time.Second

// scanTimeout limits the requests of WaitEqual, for which a node may read all of a small store from a slow disk.
const scanTimeout = 30 * time.Second

// Status fetches the status page of a node.
func (c *Cluster) Status(ctx context.Context, name string) (admin.StatusPage, error) {
	return c.fetchStatus(ctx, name, false, StatusTimeout)
}

// Brief fetches the status page of a node without the state of its store, which is cheaper for the
// node.
func (c *Cluster) Brief(ctx context.Context, name string) (admin.StatusPage, error) {
	return c.fetchStatus(ctx, name, true, StatusTimeout)
}

func (c *Cluster) fetchStatus(ctx context.Context, name string, brief bool, timeout time.Duration) (admin.StatusPage, error) {
	n := c.Config().Node(name)
	if n == nil {
		return admin.StatusPage{}, fmt.Errorf("no node %s in configuration file %s", name, c.Config().File)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return adminclient.Status(ctx, c.Config(), n, brief)
}

// WaitMaster waits until a node is serving as master, and returns its name.
func (c *Cluster) WaitMaster(ctx context.Context) (string, error) {
	var why error
	for {
		for _, name := range c.Names() {
			page, err := c.Brief(ctx, name)
			if err == nil && page.Serving {
				return name, nil
			}
			if err == nil && page.Waiting != "" {
				why = fmt.Errorf("node %s: %s", name, page.Waiting)
			}
		}
		if err := c.pause(ctx, "no node became master", why); err != nil {
			return "", err
		}
	}
}

// WaitEqual waits until all nodes have applied the same instance and report identical state hashes.
// It returns the status page of one of them.
func (c *Cluster) WaitEqual(ctx context.Context) (admin.StatusPage, error) {
	var why error
	for {
		var pages []admin.StatusPage
		for _, name := range c.Names() {
			page, err := c.fetchStatus(ctx, name, false, max(StatusTimeout, scanTimeout))
			if err != nil {
				if why == nil || ctx.Err() == nil { // the end of the wait must not hide its cause
					why = err
				}
				break
			}
			pages = append(pages, page)
		}
		if len(pages) == len(c.Names()) {
			why = compareStates(pages)
			if why == nil {
				return pages[0], nil
			}
		}
		if err := c.pause(ctx, "the nodes' digests did not become equal", why); err != nil {
			return admin.StatusPage{}, err
		}
	}
}

// compareStates returns an error that describes the first difference between the states in the
// status pages, or nil if they all match.
func compareStates(pages []admin.StatusPage) error {
	first := pages[0]
	for _, p := range pages[1:] {
		// A node omits its content digest while it holds many changes in memory. In that case the
		// comparison relies on Chain, the running hash of all applied entries.
		content := p.ContentDigest != first.ContentDigest && p.ContentDigest != "" && first.ContentDigest != ""
		if p.Instance != first.Instance || content || p.KeyCount != first.KeyCount || p.Chain != first.Chain {
			return fmt.Errorf("node states differ: %s (instance %d, digest %s, %d keys) and %s (instance %d, digest %s, %d keys)",
				first.Name, first.Instance, first.ContentDigest, first.KeyCount, p.Name, p.Instance, p.ContentDigest, p.KeyCount)
		}
	}
	return nil
}

// pause sleeps between two polls. It returns an error if ctx is done or a process has exited
// unexpectedly.
func (c *Cluster) pause(ctx context.Context, what string, why error) error {
	if err := c.Failed(); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		if why != nil {
			return fmt.Errorf("%s: %w", what, why)
		}
		return fmt.Errorf("%s: %w", what, ctx.Err())
	case <-time.After(50 * time.Millisecond):
		return nil
	}
}
