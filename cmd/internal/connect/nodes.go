package connect

import (
	"context"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// PingTimeout limits the wait for a node's response, so that a node that is down does not delay the
// report on the others.
var PingTimeout = 3 * time.Second

// Survey queries the configured nodes for the current membership. It returns the configuration and
// their responses.
func Survey(ctx context.Context, a *term.App) (*config.Config, *members.Survey, error) {
	file, err := ClientConfig(a)
	if err == nil {
		// Report an unreadable TLS file once instead of once per node.
		_, err = file.ClientDialer()
	}
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	return file, members.RunSurvey(ctx, file), nil
}

// MemberConfig returns the configuration for commands that address specific nodes. It lists the
// current members at the addresses that the cluster reports, plus the named nodes from the
// configuration file even if they are not members.
func MemberConfig(ctx context.Context, a *term.App, named ...string) (*config.Config, error) {
	_, s, err := Survey(ctx, a)
	if err != nil {
		return nil, err
	}
	return s.Config(named...), nil
}

// WithMembers is like WithClient, but uses the current membership, as MemberConfig does. After f
// returns, it warns about differences between the membership and the configuration file.
func WithMembers(
	ctx context.Context, a *term.App, named []string,
	f func(ctx context.Context, c *client.Client, cfg *config.Config) error,
) error {
	_, s, err := Survey(ctx, a)
	if err != nil {
		return err
	}
	defer a.PrintWarnings(s.Warnings())
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	return WithClientFor(a, s.Config(named...), func(c *client.Client, cfg *config.Config) error {
		return f(ctx, c, cfg)
	})
}

// LookupNode returns the cluster's current configuration and the named node in it.
func LookupNode(ctx context.Context, a *term.App, name string) (*config.Config, *config.Node, error) {
	cfg, err := MemberConfig(ctx, a, name)
	if err != nil {
		return nil, nil, err
	}
	_, err = SelectNodes(cfg, []string{name})
	return cfg, cfg.Node(name), err
}

// SelectNodes returns the named nodes of cfg, or all nodes if names is empty.
func SelectNodes(cfg *config.Config, names []string) ([]*config.Node, error) {
	var nodes []*config.Node
	for i := range cfg.Nodes {
		if n := &cfg.Nodes[i]; len(names) == 0 || slices.Contains(names, n.Name) {
			nodes = append(nodes, n)
		}
	}
	for _, name := range names {
		if cfg.Node(name) == nil {
			return nil, term.UsageErrorf("no node %s in the configuration, which has %v", name, cfg.Names())
		}
	}
	return nodes, nil
}

// ConfiguredNode loads the server configuration and returns the named node.
func ConfiguredNode(a *term.App, name string) (*config.Node, error) {
	cfg, _, err := LoadNodes(a, ConfigPath(a))
	if err != nil {
		return nil, err
	}
	n := cfg.Node(name)
	if n == nil {
		return nil, term.UsageErrorf("no node %s in %s", name, cfg.File)
	}
	return n, nil
}
