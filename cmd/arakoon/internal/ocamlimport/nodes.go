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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/bulk"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// unfinishedFile is in the home of each node while Nodes fills it.
const unfinishedFile = "IMPORTING"

// CheckFinished refuses the home of a node that has only a part of an import.
func CheckFinished(home string) error {
	if _, err := os.Stat(filepath.Join(home, unfinishedFile)); err == nil {
		return fmt.Errorf("an import into %s has not finished (%s is there): wait for its end, run arakoon import again, or empty the directories of all nodes", home, unfinishedFile)
	}
	return nil
}

// Nodes are the voters of a new cluster that all belong on this machine, and don't run.
type Nodes struct {
	Configs  []realnet.Config // as the nodes are started, with absolute paths
	Timeout  time.Duration    // for each request
	Progress Progress
}

// nodeFile matches the files of a node with data, ours and the OCaml Arakoon's.
var nodeFile = regexp.MustCompile(`^(ID|.*\.db|\d+\.tl(og|[xfc]))$`)

// CheckEmpty refuses directories with a log or a store, unless an import that has not finished made those.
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
				return fmt.Errorf("node %s has %s, and only empty directories take an import; move the files away, or start the nodes if they are new and hold no keys",
					c.Name, filepath.Join(dir, files[k].Name()))
			}
		}
	}
	return nil
}

// Import runs the nodes in this process, where no other client reaches them, until each has the content on its disk.
func (n *Nodes) Import(ctx context.Context, content *Content) error {
	if err := n.CheckEmpty(ctx); err != nil {
		return err
	}
	if err := n.eachHome(markUnfinished); err != nil {
		return err
	}
	r := running{ports: map[string]*pipeListener{}}
	err := r.start(n.Configs)
	if err == nil {
		err = n.fill(ctx, &r, content)
	}
	if err = errors.Join(err, r.close()); err != nil {
		return fmt.Errorf("%w; the nodes won't start until the import is run again", err)
	}
	return n.eachHome(func(d *osdisk.Disk) error { return d.Remove(unfinishedFile) })
}

// markUnfinished fails for a node that was started meanwhile: what it holds must not be taken for a part of an import.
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

// eachHome changes the names in each node's home, durably.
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
	defer func() { _ = c.Close() }() // every answer that counts has been read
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

// running are nodes in this process.
type running struct {
	servers []*realnet.Server
	ports   map[string]*pipeListener // for clients, by node
}

// Several nodes share the process, so each does with little memory.
const (
	storeCache = 16 << 20
	scarcity   = 6
)

func (r *running) start(configs []realnet.Config) error {
	for _, c := range configs {
		r.ports[c.Name] = newPipeListener()
		c.ClientListener, c.AdminListener = r.ports[c.Name], newPipeListener()
		c.TLS.Service = false
		c.TLS.ValidateService = false
		c.ReadOnly = false
		c.StoreCache = storeCache
		c.Limits.Scarcity = scarcity
		server, err := realnet.Start(c)
		if err != nil {
			return fmt.Errorf("node %s: %w", c.Name, err)
		}
		r.servers = append(r.servers, server)
	}
	return nil
}

func (r *running) client(cluster string, timeout time.Duration) (*client.Client, error) {
	config := client.Config{Cluster: cluster, FixedNodes: true, PageTimeout: timeout}
	config.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		name, _, _ := net.SplitHostPort(address) // it is made below
		return r.ports[name].dial(ctx)
	}
	for name := range r.ports { // in any order
		config.Nodes = append(config.Nodes, client.Node{Name: name, Addresses: []string{net.JoinHostPort(name, "0")}})
	}
	return client.New(config)
}

// checkpoint waits until each node has applied an instance, and has written it to its store.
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
