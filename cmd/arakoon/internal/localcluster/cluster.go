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

// ConfigName is the cluster's configuration file in Options.Dir.
const ConfigName = "cluster.ini"

// Options say what to run. Dir and Binary are required.
type Options struct {
	Dir    string        // holds everything; made if absent
	Nodes  int           // of a new cluster; 0: 3
	Lease  time.Duration // of a new cluster; 0: 2 s
	Binary string        // the arakoon binary
	// Datacentres of a new cluster's nodes, in their order; empty: none.
	Datacentres []string
	// Settings are further options of a new cluster's file. Each stands where the
	// table of options wants it: in [global], or in every node's section.
	Settings []Setting
	// TLS secures a new cluster as "arakoon tls init" does. PlainAdmin lets its admin ports accept
	// plain HTTP too.
	TLS, PlainAdmin bool
	// Etcd gives each node of a new cluster a port for etcd's clients.
	Etcd bool
	// Tiny adds TinySettings to a new cluster.
	Tiny bool
	// StopGrace is how long a process may take to end after SIGTERM; 0: 10 s.
	StopGrace time.Duration
	// Memory is how many bytes of addresses a process may take: one that wants more
	// ends with "out of memory". 0: no limit. Only Linux heeds it.
	Memory uint64
	// Env is added to the processes' environment, as "NAME=value".
	Env []string
}

// Cluster is a set of nodes, each a process or stopped.
type Cluster struct {
	opts   Options
	cfg    atomic.Pointer[config.Config]
	dialer atomic.Pointer[certs.Dialer]
	spawn  *spawner

	mu       sync.Mutex
	binaries map[string]string   // of nodes that run another one than the rest
	configs  map[string]string   // of nodes that read another file than the cluster's
	procs    map[string]*process // the running ones, and those that ended and weren't asked to
}

// Open reads the cluster in opts.Dir, or makes a new one there. It starts no
// process.
func Open(opts Options) (*Cluster, error) {
	opts.Nodes = cmp.Or(opts.Nodes, 3)
	opts.Lease = cmp.Or(opts.Lease, 2*time.Second)
	opts.StopGrace = cmp.Or(opts.StopGrace, defaultGrace)
	if opts.Tiny {
		opts.Settings = append(TinySettings(), opts.Settings...) // the last one counts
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
	c.spawn = newSpawner()
	return c, nil
}

// load reads the cluster's file, and makes the nodes' folders.
func (c *Cluster) load(path string) error {
	cfg, _, err := config.Load(path)
	if err != nil {
		return err
	}
	for _, n := range cfg.Nodes {
		if n.AdminPort == 0 {
			return fmt.Errorf("%s: node %s has no admin_port; this folder was not made by arakoon dev", path, n.Name)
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

// Config is what the cluster's file says.
func (c *Cluster) Config() *config.Config { return c.cfg.Load() }

// ConfigPath is the absolute path of the cluster's file.
func (c *Cluster) ConfigPath() string { return c.Config().File }

// Dir is the absolute path of the cluster's folder.
func (c *Cluster) Dir() string { return c.opts.Dir }

// Names lists the nodes.
func (c *Cluster) Names() []string { return c.Config().Names() }

// Address is where a node takes clients.
func (c *Cluster) Address(name string) string {
	n := c.Config().Node(name)
	return net.JoinHostPort(n.IPs[0], strconv.Itoa(n.ClientPort))
}

// Dialer connects to client ports as the cluster's file says.
func (c *Cluster) Dialer() certs.Dialer { return *c.dialer.Load() }

// ClientConfig is what a client needs to know.
func (c *Cluster) ClientConfig() client.Config {
	d := c.Dialer()
	cfg := client.Config{Cluster: c.Config().ClusterID, TLS: d.TLS, TLSOptional: d.Optional}
	for _, name := range c.Names() {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: name, Addresses: []string{c.Address(name)}})
	}
	return cfg
}

// Close stops every process and waits for its end.
func (c *Cluster) Close() error {
	var wg sync.WaitGroup
	names := c.Names()
	errs := make([]error, len(names))
	for i, name := range names {
		wg.Go(func() { errs[i] = c.Stop(name) })
	}
	wg.Wait()
	c.spawn.close()
	return errors.Join(errs...)
}
