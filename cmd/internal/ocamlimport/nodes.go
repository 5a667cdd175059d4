package ocamlimport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// unfinishedFile is the name of a marker file that exists in each node's home directory while an
// import is in progress.
const unfinishedFile = "IMPORTING"

// CheckFinished returns an error if the node's home directory contains an incomplete import.
func CheckFinished(home string) error {
	if _, err := os.Stat(filepath.Join(home, unfinishedFile)); err == nil {
		return fmt.Errorf("an import into %s has not finished (%s exists): wait for it to finish, run arakoon cluster import again, or move the files of all nodes away", home, unfinishedFile)
	}
	return nil
}

// Nodes imports data into a new cluster whose voters are all configured on this machine and are not
// running.
type Nodes struct {
	Configs  []server.Config // startup configuration of each node, with absolute paths
	Timeout  time.Duration   // timeout for each request
	Progress Progress
}

// nodeFile matches the names of the data files of a node, in both this implementation and the OCaml
// Arakoon.
var nodeFile = regexp.MustCompile(`^(ID|.*\.db|\d+\.tl(og|[xfc]))$`)

// CheckEmpty returns an error if a node's directories contain a log or a store, unless these were
// left by an incomplete import.
func (n *Nodes) CheckEmpty(context.Context) error {
	for i := range n.Configs {
		c := &n.Configs[i]
		if CheckFinished(c.Home) != nil {
			continue
		}
		for _, dir := range []string{c.Home, c.TLogDir, c.TLXDir, c.StoreDir} {
			files, err := os.ReadDir(dir)
			if err != nil {
				return err
			}
			if k := slices.IndexFunc(files, func(f os.DirEntry) bool { return nodeFile.MatchString(f.Name()) }); k >= 0 {
				return fmt.Errorf("an import requires empty directories, but node %s already has the data file %s. Next: move the data files elsewhere, or, if the cluster is new and has no keys, start it before importing",
					c.Name, filepath.Join(dir, files[k].Name()))
			}
		}
	}
	return nil
}

// Import starts the nodes inside this process, where other clients cannot reach them, and writes
// content to the cluster. It returns once every node has checkpointed the data to disk.
func (n *Nodes) Import(ctx context.Context, content *Content) error {
	if err := n.CheckEmpty(ctx); err != nil {
		return err
	}
	if err := n.eachHome(markUnfinished); err != nil {
		return err
	}
	r := running{ports: map[string]*guard.ConnQueue{}}
	err := r.start(n.Configs)
	if err == nil {
		err = n.fill(ctx, &r, content)
	}
	if err = errors.Join(err, r.close()); err != nil {
		return fmt.Errorf("%w. The nodes will not start until the import is run again", err)
	}
	return n.eachHome(func(d *osdisk.Disk) error { return d.Remove(unfinishedFile) })
}

// markUnfinished creates the marker file for an incomplete import. It fails if a running node has
// locked the directory, because that node's data must not be mistaken for a partial import.
func markUnfinished(d *osdisk.Disk) error {
	lock, err := d.Lock(".")
	if err != nil {
		return err
	}
	f, err := d.Create(unfinishedFile)
	if err == nil {
		err = f.Close()
	}
	return errors.Join(err, lock.Unlock())
}

// eachHome calls change on the home directory of each node, and then syncs the directory.
func (n *Nodes) eachHome(change func(*osdisk.Disk) error) error {
	for i := range n.Configs {
		d, err := osdisk.New(n.Configs[i].Home)
		if err != nil {
			return err
		}
		if err := errors.Join(change(d), d.SyncDir(".")); err != nil {
			return err
		}
	}
	return nil
}

func (n *Nodes) fill(ctx context.Context, r *running, content *Content) error {
	c, err := r.client(n.Configs[0].ClusterID, n.Timeout)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // all writes have been acknowledged
	earlier := bulk.Writer{Client: c, Timeout: n.Timeout}
	if err := earlier.Apply(ctx, client.NewSequence().DeletePrefix("")); err != nil {
		return err
	}
	if err := (&Cluster{Client: c, Timeout: n.Timeout, Progress: n.Progress}).Import(ctx, content); err != nil {
		return err
	}
	ask, cancel := context.WithTimeout(ctx, n.Timeout)
	defer cancel()
	last, err := c.GetTxID(ask, "")
	if err != nil {
		return err
	}
	return r.checkpoint(ctx, core.Instance(last))
}

// pipeAddr is the address of a port that accepts only in-memory connections from this process.
var pipeAddr = &net.UnixAddr{Net: "pipe"}

// running is a set of nodes that run inside this process.
type running struct {
	servers []*server.Server
	ports   map[string]*guard.ConnQueue // client listeners by node name
}

// These settings reduce the memory use of each node, because several nodes share the process.
const (
	storeCache    = 16 << 20
	memoryDivisor = 6
)

func (r *running) start(configs []server.Config) error {
	for _, c := range configs {
		r.ports[c.Name] = guard.NewConnQueue(pipeAddr)
		c.ClientListener = r.ports[c.Name]
		c.AdminListener = guard.NewConnQueue(pipeAddr)
		c.TLS.Service = false
		c.TLS.ValidateService = false
		c.ReadOnly = false
		c.StoreCache = storeCache
		c.Limits.MemoryDivisor = memoryDivisor
		srv, err := server.Start(c)
		if err != nil {
			return fmt.Errorf("node %s: %w", c.Name, err)
		}
		r.servers = append(r.servers, srv)
	}
	return nil
}

func (r *running) client(cluster string, timeout time.Duration) (*client.Client, error) {
	config := client.Config{Cluster: cluster, FixedNodes: true, PageTimeout: timeout}
	config.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		name, _, _ := net.SplitHostPort(address) // cannot fail for the addresses built below
		near, far := net.Pipe()
		r.ports[name].Put(far)
		return near, nil
	}
	for name := range r.ports { // iteration order does not matter
		config.Nodes = append(config.Nodes, client.Node{Name: name, Addresses: []string{net.JoinHostPort(name, "0")}})
	}
	return client.New(config)
}

// checkpoint waits until every node has applied the instance last and written a checkpoint of its
// store.
func (r *running) checkpoint(ctx context.Context, last core.Instance) error {
	for _, s := range r.servers {
		for s.Status().Applied < last {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-s.Done():
				return s.Err()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := s.Await(ctx, s.Checkpoint); err != nil {
			return err
		}
	}
	return nil
}

func (r *running) close() (err error) {
	for _, s := range r.servers {
		err = errors.Join(err, s.Close())
	}
	return err
}
