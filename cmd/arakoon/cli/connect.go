package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// configPath returns the value of --config, or else the file with the options of the nodes in the
// default locations. It returns "" if there is none.
func (a *app) configPath() string { return cmp.Or(a.flags.config, configfile.ForServer()) }

// clientConfigPath is like configPath for a command that connects to the cluster, and prefers the user's
// own file. It returns an error if that file and the machine's belong to different clusters, because
// the command might change the wrong one.
func (a *app) clientConfigPath() (string, error) {
	if a.flags.config != "" {
		return a.flags.config, nil
	}
	path := configfile.ForClient()
	other := configfile.ForMachine()
	if other == "" || other == path {
		return path, nil
	}
	own, _, ownErr := config.LoadClient(path)
	machine, _, machineErr := config.LoadClient(other)
	if ownErr != nil || machineErr != nil || configfile.SameCluster(own, machine) || a.flags.cluster == own.ClusterID && a.flags.cluster != machine.ClusterID {
		return path, nil
	}
	return "", &usageError{fmt.Sprintf("%s (cluster %s) and %s (cluster %s) belong to different clusters: choose one with --config FILE or %s",
		path, own.ClusterID, other, machine.ClusterID, envConfig)}
}

// adminConfigPath returns the file from which to create bundles and certificates, or "" if there is none.
func (a *app) adminConfigPath() (string, error) {
	path, err := a.clientConfigPath()
	if err != nil || configfile.DescribesServers(path) {
		return path, err
	}
	return a.configPath(), nil
}

// clientConfig returns the configuration for connecting to the cluster, with the credentials applied.
// If --endpoints lacks the cluster ID or the node names, it requests them from the cluster.
func (a *app) clientConfig() (*config.Config, error) {
	cfg, err := a.givenConfig()
	if err != nil || cfg.ClusterID != "" && len(cfg.Endpoints) == 0 {
		return cfg, err
	}
	return cfg, a.connected(cfg, a.discover)
}

// discoverTimeout limits the wait for an endpoint in commands that report unreachable nodes instead
// of waiting for them. It exceeds the time after which the client returns client.ErrNoClusterID.
const discoverTimeout = 2 * client.DefaultStallTimeout

// discover replaces the endpoints in cfg with the cluster ID and the nodes that c finds.
func (a *app) discover(c *client.Client, cfg *config.Config) error {
	ctx, cancel := context.WithTimeout(cmp.Or(a.ctx, context.Background()), min(a.flags.timeout, discoverTimeout))
	defer cancel()
	id, nodes, err := c.Discover(ctx)
	if call, ok := errors.AsType[*client.Error](err); ok && call.Cause == context.DeadlineExceeded {
		call.Cause = nil // a longer --timeout would not help
	}
	if err != nil {
		return err
	}
	cfg.ClusterID = id
	cfg.Endpoints = nil
	cfg.Nodes = nil
	slices.SortFunc(nodes, func(a, b client.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range nodes {
		if host, port, ok := splitEndpoint(n.Addresses[0]); ok {
			cfg.Nodes = append(cfg.Nodes, config.Node{Name: n.Name, IPs: []string{host}, ClientPort: port})
		}
	}
	return nil
}

// givenConfig is like clientConfig, but does not contact the cluster. The result may therefore have
// Endpoints, and lack ClusterID and Nodes.
func (a *app) givenConfig() (*config.Config, error) {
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
	path, err := a.clientConfigPath()
	if err != nil {
		return nil, err
	}
	if path == "" {
		return nil, &usageError{"no cluster specified: pass --config FILE or set ARAKOON_CONFIG, or pass --endpoints HOST:PORT (if you have no cluster yet, run arakoon server)"}
	}
	cfg, warnings, err := config.LoadClient(path)
	a.printConfigWarnings(warnings)
	if id := a.flags.cluster; err == nil && id != "" && a.flags.clusterGiven && id != cfg.ClusterID {
		return nil, &usageError{fmt.Sprintf("--cluster %s: %s configures cluster %s; pass the --endpoints or --config of %[1]s", id, path, cfg.ClusterID)}
	}
	return cfg, err
}

// fromEndpoints builds a client configuration from endpoints of the form [NODE=]HOST:PORT and a
// cluster ID, which may be empty.
func fromEndpoints(cluster string, endpoints []string) (*config.Config, error) {
	cfg := &config.Config{ClusterID: cluster}
	for _, e := range endpoints {
		e = strings.TrimSpace(e)
		name, address, named := strings.Cut(e, "=")
		if !named {
			address = e
		}
		host, port, ok := splitEndpoint(address)
		switch {
		case !ok || name == "":
			return nil, &usageError{fmt.Sprintf("--endpoints %q: expected HOST:PORT or NODE=HOST:PORT, where PORT is the node's client_port (%d by default)", e, configfile.DefaultPort)}
		case named:
			cfg.Nodes = append(cfg.Nodes, config.Node{Name: name, IPs: []string{host}, ClientPort: port})
		default:
			cfg.Endpoints = append(cfg.Endpoints, address)
		}
	}
	return cfg, nil
}

func splitEndpoint(address string) (host string, port int, ok bool) {
	host, text, err := net.SplitHostPort(address)
	number, parseErr := strconv.ParseUint(text, 10, 16)
	return host, int(number), err == nil && parseErr == nil
}

// newClient returns a client for the cluster described by cfg.
func (a *app) newClient(cfg *config.Config) (*client.Client, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	c := client.Config{Endpoints: cfg.Endpoints, Cluster: cfg.ClusterID, TLS: d.TLS, TLSOptional: d.Optional, Token: cfg.Token, PageTimeout: a.flags.timeout}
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
// --timeout to f. Both pass the result of givenConfig, so that the client waits for its endpoints as
// it waits for a master.
func (a *app) withConnection(f func(c *client.Client, cfg *config.Config) error) error {
	cfg, err := a.givenConfig()
	if err != nil {
		return err
	}
	return a.connected(cfg, f)
}

// withKnownCluster is like withConnection, but the configuration always has the cluster ID.
func (a *app) withKnownCluster(f func(c *client.Client, cfg *config.Config) error) error {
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
	err = f(c, cfg)
	if errors.Is(err, client.ErrDenied) && usesNodeCertificate(cfg) {
		a.printWarnings([]string{"this machine has only the certificate of its node, which has no role. Run the command on the administrator's machine, or install the bundle of a user here"})
	}
	return err
}

// usesNodeCertificate reports whether a client of cfg identifies itself as a node.
func usesNodeCertificate(cfg *config.Config) bool {
	return cfg.TLS.Cert != "" && slices.ContainsFunc(cfg.Nodes, func(n config.Node) bool { return n.TLSCert == cfg.TLS.Cert })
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
