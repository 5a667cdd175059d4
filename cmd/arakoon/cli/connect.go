package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// configPath returns the value of --config, or else the first configuration file found in the
// default locations. It returns "" if there is none.
func (a *app) configPath() string { return cmp.Or(a.flags.config, configfile.ForClient()) }

// clientConfig returns the configuration for connecting to the cluster, with the credentials applied.
func (a *app) clientConfig() (*config.Config, error) {
	cfg, err := a.findCluster()
	if err != nil {
		return nil, err
	}
	return cfg, a.applyCredentials(cfg)
}

// overrideTLS replaces the TLS file paths in cfg with those that are set in files. If only NAME.crt
// is given, the key defaults to NAME.key.
func overrideTLS(cfg *config.Config, files certs.Paths) error {
	t := &cfg.TLS
	if files.CA != "" {
		t.CA = files.CA
		t.Service = true
	}
	if files.Cert == "" && files.Key == "" {
		return nil
	}
	if name, ok := strings.CutSuffix(files.Cert, ".crt"); ok {
		files.Key = cmp.Or(files.Key, name+".key")
	}
	t.Cert, t.Key = files.Cert, files.Key
	switch {
	case t.Cert == "" || t.Key == "":
		return &usageError{"a certificate requires its private key: pass both --tls-cert and --tls-key"}
	case t.CA == "":
		return &usageError{"a client certificate requires TLS: also pass --tls-ca-cert, or use a configuration with tls_ca_cert"}
	}
	return nil
}

// findCluster returns the configuration of the cluster to connect to. Flags take precedence over
// environment variables, and both take precedence over files in the default locations.
func (a *app) findCluster() (*config.Config, error) {
	endpoints := a.flags.endpoints
	if e := os.Getenv(envEndpoints); len(endpoints) == 0 && a.flags.config == "" && e != "" {
		endpoints = strings.Split(e, ",")
	}
	if len(endpoints) > 0 {
		return fromEndpoints(a.flags.cluster, endpoints)
	}
	path := a.configPath()
	if path == "" {
		return nil, &usageError{"no cluster specified: pass --config FILE or set ARAKOON_CONFIG, or pass --cluster ID with --endpoints NODE=HOST:PORT,... (if you have no cluster yet, run arakoon server)"}
	}
	cfg, warnings, err := config.LoadClient(path)
	a.printConfigWarnings(warnings)
	if id := a.flags.cluster; err == nil && id != "" && id != os.Getenv(envCluster) && id != cfg.ClusterID {
		return nil, &usageError{fmt.Sprintf("--cluster %s: %s configures cluster %s; pass the --endpoints or --config of %[1]s", id, path, cfg.ClusterID)}
	}
	return cfg, err
}

// fromEndpoints builds a client configuration from a cluster ID and endpoints of the form
// NODE=HOST:PORT.
func fromEndpoints(cluster string, endpoints []string) (*config.Config, error) {
	if cluster == "" {
		return nil, &usageError{"--endpoints requires the cluster ID: pass --cluster ID"}
	}
	cfg := &config.Config{ClusterID: cluster}
	for _, e := range endpoints {
		name, address, found := strings.Cut(e, "=")
		host, port, err := net.SplitHostPort(address)
		number, perr := strconv.ParseUint(port, 10, 16)
		if !found || name == "" || err != nil || perr != nil {
			return nil, &usageError{fmt.Sprintf("--endpoints %s: expected NODE=HOST:PORT, where NODE is the node's configured name", e)}
		}
		cfg.Nodes = append(cfg.Nodes, config.Node{Name: name, IPs: []string{host}, ClientPort: int(number)})
	}
	return cfg, nil
}

// newClient returns a client for the cluster described by cfg.
func (a *app) newClient(cfg *config.Config) (*client.Client, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	c := client.Config{Cluster: cfg.ClusterID, TLS: d.TLS, TLSOptional: d.Optional, Token: cfg.Token, PageTimeout: a.flags.timeout}
	for _, n := range cfg.Nodes {
		node := client.Node{Name: n.Name}
		for _, ip := range n.IPs {
			node.Addresses = append(node.Addresses, net.JoinHostPort(ip, strconv.Itoa(n.ClientPort)))
		}
		c.Nodes = append(c.Nodes, node)
	}
	return client.New(c)
}

// withClient calls f with a client for the cluster and a context that expires after --timeout.
func (a *app) withClient(ctx context.Context, f func(ctx context.Context, c *client.Client, cfg *config.Config) error) error {
	return a.withConnection(func(c *client.Client, cfg *config.Config) error {
		ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
		defer cancel()
		return f(ctx, c, cfg)
	})
}

// withConnection calls f with a client for the cluster. Unlike withClient, it leaves applying
// --timeout to f.
func (a *app) withConnection(f func(c *client.Client, cfg *config.Config) error) error {
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	return a.connected(cfg, f)
}

func (a *app) connected(cfg *config.Config, f func(c *client.Client, cfg *config.Config) error) error {
	c, err := a.newClient(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a close error does not affect the result
	return f(c, cfg)
}

// survey queries the configured nodes for the current membership. It returns the configuration and
// their responses.
func (a *app) survey(ctx context.Context) (*config.Config, *members.Survey, error) {
	file, err := a.clientConfig()
	if err == nil {
		// Report an unreadable TLS file once instead of once per node.
		_, err = file.ClientDialer()
	}
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	return file, members.RunSurvey(ctx, file), nil
}

// memberConfig returns the configuration for commands that address specific nodes. It lists the
// current members at the addresses that the cluster reports, plus the named nodes from the
// configuration file even if they are not members.
func (a *app) memberConfig(ctx context.Context, named ...string) (*config.Config, error) {
	_, s, err := a.survey(ctx)
	if err != nil {
		return nil, err
	}
	return s.Config(named...), nil
}

// withMembers is like withClient, but uses the current membership, as memberConfig does. After f
// returns, it warns about differences between the membership and the configuration file.
func (a *app) withMembers(ctx context.Context, named []string, f func(ctx context.Context, c *client.Client, cfg *config.Config) error) error {
	return a.withSurvey(ctx, named, func(ctx context.Context, c *client.Client, cfg *config.Config, _ *members.Survey) error {
		return f(ctx, c, cfg)
	})
}

// withSurvey is like withMembers, but also passes to f the membership that each node reported.
func (a *app) withSurvey(ctx context.Context, named []string, f func(ctx context.Context, c *client.Client, cfg *config.Config, s *members.Survey) error) error {
	_, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	defer a.printWarnings(s.Warnings())
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	return a.connected(s.Config(named...), func(c *client.Client, cfg *config.Config) error { return f(ctx, c, cfg, s) })
}
