package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/uiproxy"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const (
	// uiNodeTimeout limits the wait for a node's page before the next node is tried.
	uiNodeTimeout = 5 * time.Second
	// uiSurveyInterval is how often "arakoon status --web" looks for changes of the membership.
	uiSurveyInterval = 30 * time.Second
)

type uiOptions struct {
	port      uint16
	noBrowser bool
}

func ui(ctx context.Context, a *term.App, named []string, o uiOptions) error {
	_, survey, err := connect.Survey(ctx, a)
	if err != nil {
		return err
	}
	cluster := &uiCluster{}
	cluster.config.Store(survey.Config(named...))
	home, err := uiHome(ctx, a, cluster.config.Load(), survey, named)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(o.port))))
	if err != nil {
		return fmt.Errorf("%v. Next: choose another --port, or omit that flag", err)
	}
	nextLinks := make(chan string)
	proxy := uiproxy.New(uiproxy.Config{Address: listener.Addr().String(), Home: home, Nodes: cluster.nodes, Get: cluster.get,
		Timeout: min(a.Flags.Timeout, uiNodeTimeout),
		SignedIn: func(link string) {
			select {
			case nextLinks <- link:
			case <-ctx.Done():
			}
		}})
	link := proxy.Link()
	server := &http.Server{Handler: proxy, ReadHeaderTimeout: term.DefaultTimeout, IdleTimeout: term.DefaultTimeout}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	defer func() { _ = server.Close() }() // the command ends anyway
	go cluster.follow(ctx, named)

	if err := printLink(a, "Serving the status page of "+home+" until you press Ctrl-C. This link works once:",
		link); err != nil {
		return err
	}
	if !o.noBrowser {
		remove, err := uiproxy.OpenBrowser(link)
		if err == nil {
			defer remove()
		} else if !errors.Is(err, uiproxy.ErrNoBrowser) {
			a.PrintWarnings([]string{fmt.Sprintf("cannot start a browser, so open the link yourself: %v", err)})
		}
	}
	for {
		select {
		case link := <-nextLinks:
			if err := printLink(a, "A browser has signed in. To open the page again, use this link:", link); err != nil {
				return err
			}
		case err := <-failed:
			return err
		case <-ctx.Done():
			return nil // Ctrl-C is the normal way to stop
		}
	}
}

func printLink(a *term.App, introduction, link string) error {
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"url": link})
	}
	if a.Flags.Output == term.OutputTable {
		link = introduction + "\n  " + link
	}
	_, err := fmt.Fprintln(a.Stdout, link)
	return err
}

// uiHome returns the node whose status page is shown first. That is the named node, or else the
// master or another node that responds. It returns an error if no node would serve the pages.
func uiHome(ctx context.Context, a *term.App, cfg *config.Config, survey *members.Survey, named []string) (string, error) {
	if _, err := connect.SelectNodes(cfg, named); err != nil {
		return "", err
	}
	if !slices.ContainsFunc(cfg.Nodes, func(n config.Node) bool { return n.AdminPort != 0 }) {
		// With --endpoints, the admin ports are unknown unless a node has reported the membership.
		if _, err := survey.Best(); err != nil && cfg.File == "" {
			return "", err
		}
		return "", term.UsageErrorf("this command needs an admin_port, but no node in the configuration has one. " +
			"A node reports its admin port once it has joined a cluster")
	}
	candidates := cfg.Names()
	if len(named) > 0 {
		candidates = uiproxy.Prefer(candidates, named[0])
	} else if best, err := survey.Best(); err == nil && cfg.Node(best.Master) != nil {
		candidates = uiproxy.Prefer(candidates, best.Master)
	}
	var failures []error
	for _, name := range candidates {
		attempt, cancel := context.WithTimeout(ctx, min(a.Flags.Timeout, uiNodeTimeout))
		_, err := adminclient.Status(attempt, cfg, cfg.Node(name), true)
		cancel()
		switch {
		case err != nil:
			failures = append(failures, err)
		case len(named) == 0 || name == named[0]:
			return name, nil
		default:
			a.PrintWarnings([]string{term.ErrorText(failures[0]) + "; another node serves the pages until it responds"})
			return named[0], nil
		}
	}
	return "", errors.Join(failures...)
}

// uiCluster connects the proxy to the current members of the cluster. It is safe for concurrent use.
type uiCluster struct{ config atomic.Pointer[config.Config] }

// follow keeps the members and their addresses up to date until ctx is done.
func (c *uiCluster) follow(ctx context.Context, named []string) {
	tick := time.NewTicker(uiSurveyInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		attempt, cancel := context.WithTimeout(ctx, uiNodeTimeout)
		c.config.Store(members.RunSurvey(attempt, c.config.Load()).Config(named...))
		cancel()
	}
}

func (c *uiCluster) nodes() []string { return c.config.Load().Names() }

func (c *uiCluster) get(ctx context.Context, node, path string) (*http.Response, error) {
	cfg := c.config.Load()
	n := cfg.Node(node)
	if n == nil {
		return nil, fmt.Errorf("node %s is not a member of the cluster", node)
	}
	resp, err := adminclient.Get(ctx, cfg, n, path)
	if cause, ok := errors.AsType[*net.OpError](err); ok && errors.Is(err, client.ErrUnavailable) {
		err = fmt.Errorf("node %s: %w", node, cause) // "no node responded" would contradict the page of another node
	}
	return resp, err
}
