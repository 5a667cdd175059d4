package localcluster

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/admin"
)

// askWait is how long a node may take to answer.
const askWait = 2 * time.Second

// Status asks one node for its status page.
func (c *Cluster) Status(ctx context.Context, name string) (admin.StatusPage, error) {
	return c.ask(ctx, name, false)
}

// Brief asks one node for its status page without the state of its store, which
// costs the node nothing.
func (c *Cluster) Brief(ctx context.Context, name string) (admin.StatusPage, error) {
	return c.ask(ctx, name, true)
}

func (c *Cluster) ask(ctx context.Context, name string, brief bool) (admin.StatusPage, error) {
	n := c.Config().Node(name)
	if n == nil {
		return admin.StatusPage{}, fmt.Errorf("no node %s in %s", name, c.Config().File)
	}
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	return adminclient.Status(ctx, c.Config(), n, brief)
}

// WaitMaster waits until a node serves as master, and returns its name.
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

// WaitEqual waits until all nodes show the same content digest and apply chain
// at the same instance, and returns one of the pages.
func (c *Cluster) WaitEqual(ctx context.Context) (admin.StatusPage, error) {
	var why error
	for {
		var pages []admin.StatusPage
		for _, name := range c.Names() {
			page, err := c.Status(ctx, name)
			if err != nil {
				why = err
				break
			}
			pages = append(pages, page)
		}
		if len(pages) == len(c.Names()) {
			why = different(pages)
			if why == nil {
				return pages[0], nil
			}
		}
		if err := c.pause(ctx, "the nodes' digests did not become equal", why); err != nil {
			return admin.StatusPage{}, err
		}
	}
}

// different says how the pages of nodes differ; nil if they don't.
func different(pages []admin.StatusPage) error {
	first := pages[0]
	for _, p := range pages[1:] {
		// A node with much in memory tells no digest of the content: then the chain of its updates has to do.
		content := p.ContentDigest != first.ContentDigest && p.ContentDigest != "" && first.ContentDigest != ""
		if p.Instance != first.Instance || content || p.KeyCount != first.KeyCount || p.Chain != first.Chain {
			return fmt.Errorf("%s at instance %d: %s, %d keys; %s at instance %d: %s, %d keys",
				first.Name, first.Instance, first.ContentDigest, first.KeyCount, p.Name, p.Instance, p.ContentDigest, p.KeyCount)
		}
	}
	return nil
}

// pause waits a moment between two looks. It fails when the context ends or a
// process has ended by itself.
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

// Ready asks a node whether it is ready to serve; nil if it is.
func (c *Cluster) Ready(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	_, err := adminclient.Ask(ctx, c.Config(), http.MethodGet, c.Config().Node(name), "/readyz")
	return err
}
