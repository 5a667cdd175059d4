package localcluster

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ConfigName is the name of the cluster's configuration file in Options.Dir.
const ConfigName = "cluster.ini"

// Options configures a local cluster. Dir and Binary are required. Options that affect the
// configuration file are only used when a new cluster is created.
type Options struct {
	Dir    string        // directory for all files, created if necessary
	Nodes  int           // number of nodes (default 3)
	Lease  time.Duration // lease period (default 2s)
	Binary string        // path of the arakoon binary
	// Datacentres optionally assigns a datacentre to each node of a new cluster, in node order.
	Datacentres []string
	// Settings holds additional options for the configuration file of a new cluster. Each is
	// written to [global] or to every node section, as specified by config.Options.
	Settings []Setting
	// TLS enables TLS for a new cluster, as "arakoon tls init" does. PlainAdmin additionally allows
	// plain HTTP on the admin ports.
	TLS, PlainAdmin bool
	// Etcd configures an etcd port on each node of a new cluster.
	Etcd bool
	// Tiny adds TinySettings to the configuration of a new cluster.
	Tiny bool
	// StopGrace is how long Stop waits after SIGTERM before it kills a process. The default is 10s.
	StopGrace time.Duration
	// Memory limits the address space of each process in bytes, or is 0 for no limit. A process
	// that exceeds the limit exits with "out of memory". The limit is only enforced on Linux.
	Memory uint64
	// Env holds additional environment variables for the processes, in the form "NAME=value".
	Env []string
}

// Cluster manages the nodes of a local cluster, each of which runs as a child process.
type Cluster struct {
	opts   Options
	cfg    atomic.Pointer[config.Config]
	dialer atomic.Pointer[certs.Dialer]

	mu       sync.Mutex
	closed   bool
	binaries map[string]string   // per-node overrides of Options.Binary
	configs  map[string]string   // per-node overrides of the configuration file path
	procs    map[string]*process // processes that are running or have exited unexpectedly
}

// Open loads the cluster in opts.Dir, or creates one if the directory has no configuration file. It
// does not start any process.
func Open(opts Options) (*Cluster, error) {
	opts.Nodes = cmp.Or(opts.Nodes, 3)
	opts.Lease = cmp.Or(opts.Lease, 2*time.Second)
	opts.StopGrace = cmp.Or(opts.StopGrace, defaultGrace)
	if opts.Tiny {
		opts.Settings = append(TinySettings(), opts.Settings...) // later settings override earlier ones
	}
	dir, err := filepath.Abs(opts.Dir)
	if err != nil {
		return nil, err
	}
	opts.Dir = dir
	path := filepath.Join(dir, ConfigName)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		if err := create(opts, path); err != nil {
			return nil, err
		}
	}
	c := &Cluster{opts: opts, binaries: map[string]string{}, configs: map[string]string{}, procs: map[string]*process{}}
	if err := c.load(path); err != nil {
		return nil, err
	}
	return c, nil
}

// load reads the configuration file and creates the home directories of the nodes.
func (c *Cluster) load(path string) error {
	cfg, _, err := config.Load(path)
	if err != nil {
		return err
	}
	for _, n := range cfg.Nodes {
		if n.AdminPort == 0 {
			return fmt.Errorf("%s was not created by arakoon dev: node %s has no admin_port", path, n.Name)
		}
		if err := os.MkdirAll(n.Home, 0o755); err != nil {
			return err
		}
	}
	d, err := cfg.ClientDialer()
	if err != nil {
		return err
	}
	c.cfg.Store(cfg)
	c.dialer.Store(&d)
	return nil
}

// Config returns the parsed configuration file.
func (c *Cluster) Config() *config.Config { return c.cfg.Load() }

// ConfigPath returns the absolute path of the configuration file.
func (c *Cluster) ConfigPath() string { return c.Config().File }

// Dir returns the absolute path of the cluster directory.
func (c *Cluster) Dir() string { return c.opts.Dir }

// Names returns the names of all configured nodes.
func (c *Cluster) Names() []string { return c.Config().Names() }

// Address returns the client address of a node as host:port.
func (c *Cluster) Address(name string) string {
	n := c.Config().Node(name)
	return net.JoinHostPort(n.IPs[0], strconv.Itoa(n.ClientPort))
}

// Dialer returns a dialer for the client ports that uses the cluster's TLS settings.
func (c *Cluster) Dialer() certs.Dialer { return *c.dialer.Load() }

// ClientConfig returns a client configuration for the cluster.
func (c *Cluster) ClientConfig() client.Config {
	d := c.Dialer()
	cfg := client.Config{Cluster: c.Config().ClusterID, TLS: d.TLS, TLSOptional: d.Optional}
	for _, name := range c.Names() {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: name, Addresses: []string{c.Address(name)}})
	}
	return cfg
}

// Close stops all processes and waits for them to exit.
func (c *Cluster) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	var wg sync.WaitGroup
	names := c.Names()
	errs := make([]error, len(names))
	for i, name := range names {
		wg.Go(func() { errs[i] = c.Stop(name) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
