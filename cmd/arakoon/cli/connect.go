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

// configPath is the file that was named, or else the first that is found; "" if there is none.
func (a *app) configPath() string { return cmp.Or(a.flags.config, configfile.ForClient()) }

// clientConfig returns the cluster, and how to connect to it.
func (a *app) clientConfig() (*config.Config, error) {
	cfg, err := a.findCluster()
	if err != nil {
		return nil, err
	}
	return cfg, overrideTLS(cfg, a.flags.tls)
}

// overrideTLS puts files of the command line in place of the configuration's.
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
		return &usageError{"a certificate and its key go together: give --tls-cert and --tls-key"}
	case t.CA == "":
		return &usageError{"a certificate is of no use without TLS: give --tls-ca-cert too, or a configuration with tls_ca_cert"}
	}
	return nil
}

// findCluster lets flags count before the environment, and both before the files in the usual places.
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
		return nil, &usageError{"which cluster? Give --config FILE, or --cluster ID with --endpoints NODE=HOST:PORT,...; arakoon server starts one here"}
	}
	cfg, warnings, err := config.LoadClient(path)
	a.warn(warnings)
	if id := a.flags.cluster; err == nil && id != "" && id != os.Getenv(envCluster) && id != cfg.ClusterID {
		return nil, &usageError{fmt.Sprintf("--cluster %s: %s is of cluster %s; give the --endpoints of %[1]s, or its --config", id, path, cfg.ClusterID)}
	}
	return cfg, err
}

// fromEndpoints makes a configuration of the flags.
func fromEndpoints(cluster string, endpoints []string) (*config.Config, error) {
	if cluster == "" {
		return nil, &usageError{"--endpoints needs the cluster id: --cluster ID"}
	}
	cfg := &config.Config{ClusterID: cluster}
	for _, e := range endpoints {
		name, address, found := strings.Cut(e, "=")
		host, port, err := net.SplitHostPort(address)
		number, perr := strconv.ParseUint(port, 10, 16)
		if !found || name == "" || err != nil || perr != nil {
			return nil, &usageError{fmt.Sprintf("--endpoints %s: write NODE=HOST:PORT, with the node's name as in its configuration", e)}
		}
		cfg.Nodes = append(cfg.Nodes, config.Node{Name: name, IPs: []string{host}, ClientPort: int(number)})
	}
	return cfg, nil
}

// newClient connects to the cluster of cfg.
func (a *app) newClient(cfg *config.Config) (*client.Client, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	c := client.Config{Cluster: cfg.ClusterID, TLS: d.TLS, TLSOptional: d.Optional, PageTimeout: a.flags.timeout}
	for _, n := range cfg.Nodes {
		node := client.Node{Name: n.Name}
		for _, ip := range n.IPs {
			node.Addresses = append(node.Addresses, net.JoinHostPort(ip, strconv.Itoa(n.ClientPort)))
		}
		c.Nodes = append(c.Nodes, node)
	}
	return client.New(c)
}

// withClient runs f with a client of the cluster, within the time-out.
func (a *app) withClient(ctx context.Context, f func(ctx context.Context, c *client.Client, cfg *config.Config) error) error {
	return a.withConnection(func(c *client.Client, cfg *config.Config) error {
		ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
		defer cancel()
		return f(ctx, c, cfg)
	})
}

// withConnection runs f with a client of the cluster. The time-out is for f to count.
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
	defer func() { _ = c.Close() }() // the answer is there already
	return f(c, cfg)
}

// survey asks the nodes of the configuration for the members.
func (a *app) survey(ctx context.Context) (*config.Config, *members.Survey, error) {
	file, err := a.clientConfig()
	if err == nil {
		_, err = file.ClientDialer() // a file that can't be read is told once, not for each node
	}
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	return file, members.RunSurvey(ctx, file), nil
}

// memberConfig is clientConfig for verbs that talk to certain nodes: it has the members where the
// cluster knows them, and the named nodes of the file in any case.
func (a *app) memberConfig(ctx context.Context, named ...string) (*config.Config, error) {
	_, s, err := a.survey(ctx)
	if err != nil {
		return nil, err
	}
	return s.Config(named...), nil
}

// withMembers is withClient with that configuration; then it tells where the file differs.
func (a *app) withMembers(ctx context.Context, named []string, f func(ctx context.Context, c *client.Client, cfg *config.Config) error) error {
	return a.withSurvey(ctx, named, func(ctx context.Context, c *client.Client, cfg *config.Config, _ *members.Survey) error {
		return f(ctx, c, cfg)
	})
}

// withSurvey is withMembers for a verb that wants the nodes' answers too.
func (a *app) withSurvey(ctx context.Context, named []string, f func(ctx context.Context, c *client.Client, cfg *config.Config, s *members.Survey) error) error {
	_, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	defer a.advise(s.Warnings())
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	return a.connected(s.Config(named...), func(c *client.Client, cfg *config.Config) error { return f(ctx, c, cfg, s) })
}
