package connect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ConfigPath returns the value of --config, or else the file with the options of the nodes in the
// default locations. It returns "" if there is none, or if the caller has yet to choose a cluster.
func ConfigPath(a *term.App) string {
	if ChooseCluster(a) != nil {
		return ""
	}
	return cmp.Or(a.Flags.Config, configfile.ForServer())
}

// ChooseCluster sets a.Flags.Config to the file of the cluster that --cluster names, if no file is given and
// this machine has colocated clusters. It returns an error if there is no such cluster. Such a machine has no
// default cluster, because a command that lacks --cluster by mistake would check or change the wrong one.
func ChooseCluster(a *term.App) error {
	files := configfile.Choices()
	a.Flags.Config = cmp.Or(a.Flags.Config, files[a.Flags.Cluster])
	if a.Flags.Config != "" || len(files) == 0 {
		return nil
	}
	return term.ExitErrorf(term.ExitUsage,
		"select one of this machine's clusters (%s). Next: pass --cluster NAME or --config FILE",
		strings.Join(slices.Sorted(maps.Keys(files)), ", "))
}

// checkID returns an error if --cluster names another cluster than that of cfg. ARAKOON_CLUSTER counts only
// for a default file, because an explicit file overrides it.
func checkID(a *term.App, cfg *config.Config) error {
	isDefault := a.Flags.Config == "" && (cfg.File == configfile.ForClient() || cfg.File == configfile.ForMachine())
	source := term.EnvCluster + "="
	if a.Flags.ClusterGiven {
		source = "--cluster "
	}
	if id := a.Flags.Cluster; id != "" && (a.Flags.ClusterGiven || isDefault) && id != cfg.ClusterID {
		return term.UsageErrorf("%s%s: %s configures cluster %s; pass the --endpoints or --config of %[2]s",
			source, id, cfg.File, cfg.ClusterID)
	}
	return nil
}

// ClientConfigPath is like configPath for a command that connects to the cluster, and prefers the user's
// own file. It returns an error if that file and the machine's belong to different clusters, because
// the command might change the wrong one.
func ClientConfigPath(a *term.App) (string, error) {
	if err := ChooseCluster(a); err != nil || a.Flags.Config != "" {
		return a.Flags.Config, err
	}
	path := configfile.ForClient()
	other := configfile.ForMachine()
	if other == "" || other == path {
		return path, nil
	}
	own, _, ownErr := config.LoadClient(path)
	machine, _, machineErr := config.LoadClient(other)
	if ownErr != nil || machineErr != nil || configfile.SameCluster(own, machine) ||
		a.Flags.Cluster == own.ClusterID && a.Flags.Cluster != machine.ClusterID {
		return path, nil
	}
	return "", term.UsageErrorf(
		"%s (cluster %s) and %s (cluster %s) belong to different clusters: choose one with --config FILE or %s",
		path, own.ClusterID, other, machine.ClusterID, term.EnvConfig)
}

// AdminConfigPath returns the file from which to create bundles and certificates, or "" if there is none.
func AdminConfigPath(a *term.App) (string, error) {
	path, err := ClientConfigPath(a)
	if cfg, _, loadErr := config.LoadClient(path); loadErr == nil {
		err = checkID(a, cfg)
	}
	if err != nil || configfile.DescribesServers(path) {
		return path, err
	}
	return ConfigPath(a), nil
}

// ClientConfig returns the configuration for connecting to the cluster, with the credentials applied.
// If --endpoints lacks the cluster ID or the node names, it requests them from the cluster.
func ClientConfig(a *term.App) (*config.Config, error) {
	cfg, err := givenConfig(a)
	if err != nil || cfg.ClusterID != "" && len(cfg.Endpoints) == 0 {
		return cfg, err
	}
	// A login is valid in only one cluster, so the endpoints of another cluster refuse to identify themselves. They do
	// respond to a caller that knows their cluster ID, so that ID is used. A report on only one of two clusters could
	// otherwise hide a split.
	if cfg.Login != nil && cfg.ClusterID == "" && len(cfg.Endpoints) > 1 {
		first := *cfg
		if err := discover(a, &first); err != nil {
			return cfg, err
		}
		cfg.ClusterID = first.ClusterID
	}
	return cfg, discover(a, cfg)
}

// discoverTimeout limits the wait for an endpoint in commands that report unreachable nodes instead
// of waiting for them. It exceeds the time after which the client returns client.ErrNoClusterID.
const discoverTimeout = 2 * client.DefaultStallTimeout

// discover replaces the endpoints in cfg with the cluster ID and the nodes that they report.
func discover(a *term.App, cfg *config.Config) error {
	return WithClientFor(a, cfg, func(c *client.Client, cfg *config.Config) error { return discoverWith(a, c, cfg) })
}

func discoverWith(a *term.App, c *client.Client, cfg *config.Config) error {
	ctx, cancel := context.WithTimeout(cmp.Or(a.Ctx, context.Background()), min(a.Flags.Timeout, discoverTimeout))
	defer cancel()
	id, nodes, err := c.Admin().Discover(ctx)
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
			if len(cfg.TLS.Hosts) > 0 { // a verified node has listed this host, and each member may have its own certificate
				cfg.TLS.Hosts = append(slices.Clip(cfg.TLS.Hosts), host)
			}
		}
	}
	return nil
}

// givenConfig is like ClientConfig, but does not contact the cluster. The result may therefore have
// Endpoints, and lack ClusterID and Nodes.
func givenConfig(a *term.App) (*config.Config, error) {
	cfg, err := FindCluster(a)
	if err != nil {
		return nil, err
	}
	return cfg, applyCredentials(a, cfg)
}

// FindCluster returns the configuration of the cluster to connect to. Flags take precedence over
// environment variables, and both take precedence over files in the default locations. The variables of
// etcdctl are the last resort.
func FindCluster(a *term.App) (*config.Config, error) {
	if endpoints := a.Endpoints(); len(endpoints) > 0 {
		return FromEndpoints(a.Flags.Cluster, endpoints)
	}
	path, err := ClientConfigPath(a)
	if err != nil {
		return nil, err
	}
	if path == "" && a.Flags.Cluster == "" && useEtcdctlEndpoints(a) {
		return FromEndpoints("", a.Endpoints())
	}
	if path == "" {
		return nil, term.UsageErrorf("no cluster specified: pass --config FILE or set ARAKOON_CONFIG, " +
			"or pass --endpoints HOST:PORT (if you have no cluster yet, run arakoon dev)")
	}
	cfg, warnings, err := config.LoadClient(path)
	a.PrintConfigWarnings(warnings)
	if err != nil {
		return nil, err
	}
	return cfg, checkID(a, cfg)
}

// FromEndpoints builds a client configuration from endpoints of the form [NODE=]HOST:PORT and a
// cluster ID, which may be empty. As in etcdctl, an endpoint may be a URL.
func FromEndpoints(cluster string, endpoints []string) (*config.Config, error) {
	cfg := &config.Config{ClusterID: cluster}
	for _, e := range endpoints {
		e = strings.TrimSpace(e)
		name, address, named := strings.Cut(e, "=")
		if !named {
			address = e
		}
		address, encrypted := strings.CutPrefix(strings.TrimPrefix(address, "http://"), "https://")
		address = strings.TrimSuffix(address, "/")
		host, port, ok := splitEndpoint(address)
		if encrypted {
			cfg.TLS.Hosts = append(cfg.TLS.Hosts, host)
		}
		switch {
		case strings.HasPrefix(address, "unix://") || strings.HasPrefix(address, "unixs://"):
			return nil, term.UsageErrorf("--endpoints %q: arakoon cannot connect to a Unix socket, because it "+
				"reaches every member over TCP. Pass an http or https URL from --listen-client-urls, or use etcdctl", e)
		case !ok || name == "":
			return nil, term.UsageErrorf("--endpoints %q: expected HOST:PORT or NODE=HOST:PORT, "+
				"where PORT is the node's client_port (%d by default)", e, configfile.DefaultPort)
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

// NewClient returns a client for the cluster described by cfg.
func NewClient(a *term.App, cfg *config.Config) (*client.Client, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	c := client.Config{Endpoints: cfg.Endpoints, Cluster: cfg.ClusterID, TLS: d.TLS, TLSOptional: d.Optional,
		CurrentToken: cfg.CurrentToken, PageTimeout: a.Flags.Timeout}
	if cfg.Login != nil {
		c.Login = a.Login
	}
	for _, n := range cfg.Nodes {
		c.Nodes = append(c.Nodes, client.Node{Name: n.Name, Addresses: address.Join(n.IPs, n.ClientPort)})
	}
	return client.New(c)
}

// WithClient calls f with a client for the cluster and a context that expires after --timeout.
func WithClient(
	ctx context.Context, a *term.App, f func(ctx context.Context, c *client.Client, cfg *config.Config) error,
) error {
	return WithConnection(a, func(c *client.Client, cfg *config.Config) error {
		ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
		return f(ctx, c, cfg)
	})
}

// WithConnection calls f with a client for the cluster. Unlike WithClient, it leaves applying
// --timeout to f. Both pass the result of givenConfig, so that the client waits for its endpoints as
// it waits for a master.
func WithConnection(a *term.App, f func(c *client.Client, cfg *config.Config) error) error {
	cfg, err := givenConfig(a)
	if err != nil {
		return err
	}
	return WithClientFor(a, cfg, f)
}

// WithKnownCluster is like WithConnection, but the configuration always has the cluster ID.
func WithKnownCluster(a *term.App, f func(c *client.Client, cfg *config.Config) error) error {
	cfg, err := ClientConfig(a)
	if err != nil {
		return err
	}
	return WithClientFor(a, cfg, f)
}

// WithClientFor calls f with a client for the cluster that cfg describes, and then closes the client.
func WithClientFor(a *term.App, cfg *config.Config, f func(c *client.Client, cfg *config.Config) error) error {
	c, err := NewClient(a, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a close error does not affect the result
	err = f(c, cfg)
	if errors.Is(err, client.ErrDenied) && usesNodeCertificate(cfg) {
		a.PrintWarnings([]string{"this machine has only the certificate of its node, which has no role. " +
			"Run the command on the administrator's machine, or install the bundle of a user here"})
	}
	return err
}

// usesNodeCertificate reports whether a client of cfg identifies itself as a node.
func usesNodeCertificate(cfg *config.Config) bool {
	return cfg.Login == nil && cfg.TLS.Cert != "" &&
		slices.ContainsFunc(cfg.Nodes, func(n config.Node) bool { return n.TLSCert == cfg.TLS.Cert })
}
