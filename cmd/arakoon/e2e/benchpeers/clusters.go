package benchpeers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Cluster is three running processes of any store.
type Cluster struct {
	Name    string
	PIDs    []int
	Master  func(ctx context.Context) (pid int, err error)
	Connect func(ctx context.Context) (load.Store, error) // a new client of the store's library
	Stop    func()                                        // of etcd; the lab ends our nodes

	data        *load.Data
	connectBare func(ctx context.Context) (load.Store, error) // of our nodes
}

// StartEtcd starts three members with their data in dir, and waits for a leader.
type StartEtcd func(ctx context.Context, dir string) (*Cluster, error)

// findReference builds the earlier build, unless one is given or was built before. If that fails, there is none.
func (s *session) findReference(ctx context.Context) {
	if s.against != "" {
		s.report.Reference = strings.TrimPrefix(filepath.Base(s.against), "arakoon-")
		return
	}
	s.report.Reference = referenceCommit
	binary, err := filepath.Abs(filepath.Join(filepath.Dir(s.Binary), "arakoon-"+referenceCommit))
	if _, missing := os.Stat(binary); err == nil && missing != nil {
		err = build(ctx, referenceCommit, filepath.Join(s.Dir, "source"), binary)
	}
	if err != nil {
		s.report.note("%s can't be built here, so give a binary with --against: %v", referenceCommit, err)
		return
	}
	s.against = binary
}

func build(ctx context.Context, commit, dir, binary string) error {
	say("building %s", commit)
	const script = `mkdir -p "$2"; git archive -o "$2/source.tar" "$1"; cd "$2"; tar -xf source.tar; go build -buildvcs=false -o "$3" ./cmd/arakoon`
	if out, err := exec.CommandContext(ctx, "sh", "-ec", script, "sh", commit, dir, binary).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}

// startAll starts the clusters that the rows need, and gives each the same data.
func (s *session) startAll(ctx context.Context) (err error) {
	say("starting the clusters")
	for _, tls := range []bool{false, true} {
		needs := func(g group) bool {
			return slices.ContainsFunc(g.rows, func(r row) bool { return (r.wiring == ownTLS) == tls })
		}
		if slices.ContainsFunc(s.groups, needs) {
			if err := s.startBuilds(ctx, tls); err != nil {
				return err
			}
		}
	}
	if !slices.ContainsFunc(s.groups, func(g group) bool { return g.withEtcd() }) {
		return nil
	}
	if s.etcd, err = s.startEtcd(ctx, filepath.Join(s.Dir, "etcd")); err != nil {
		return err
	}
	s.report.Etcd = s.etcd.Name
	return s.etcd.fill(ctx)
}

// startBuilds starts a cluster of this build and one of the earlier build.
func (s *session) startBuilds(ctx context.Context, tls bool) (err error) {
	suffix := map[bool]string{true: "-tls"}[tls]
	if s.ours[tls], err = s.startNodes(ctx, "arakoon"+suffix, s.Binary, tls); err != nil || s.against == "" {
		return err
	}
	if tls && exec.CommandContext(ctx, s.against, "tls", "--help").Run() != nil {
		s.report.note("%s has no TLS", s.report.Reference)
		return nil
	}
	s.reference[tls], err = s.startNodes(ctx, "earlier"+suffix, s.against, tls)
	return err
}

func (s *session) startNodes(ctx context.Context, name, binary string, tls bool) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*harness.Timeout)
	defer cancel()
	nodes, err := s.Open(name, localcluster.Options{Binary: binary, TLS: tls, ClearText: !tls})
	if err == nil {
		_, err = harness.Up(ctx, nodes)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", binary, err)
	}
	c := describe(name, nodes)
	if err := errors.Join(c.fill(ctx), checkpoint(ctx, nodes)); err != nil {
		return nil, err
	}
	return c, c.warm(ctx)
}

func describe(name string, nodes *localcluster.Cluster) *Cluster {
	c := &Cluster{Name: name, connectBare: func(ctx context.Context) (load.Store, error) { return connectBare(ctx, nodes) }}
	for _, n := range nodes.Names() {
		c.PIDs = append(c.PIDs, nodes.PID(n))
	}
	c.Master = func(ctx context.Context) (int, error) {
		master, err := harness.WaitMaster(ctx, nodes)
		return nodes.PID(master), err
	}
	c.Connect = func(context.Context) (load.Store, error) {
		cfg := nodes.ClientConfig()
		cfg.FixedNodes = true // or hundreds of clients would each ask for the members every second
		library, err := client.New(cfg)
		return load.Arakoon{Client: library}, err
	}
	return c
}

// checkpoint moves the data from memory tables to pages now. Else that would happen in the middle of the
// reads, and at another time in each cluster.
func checkpoint(ctx context.Context, nodes *localcluster.Cluster) error {
	library, err := client.New(nodes.ClientConfig())
	if err != nil {
		return err
	}
	err = harness.WaitHealthy(ctx, nodes)
	for _, n := range nodes.Names() {
		err = errors.Join(err, library.FlushStore(ctx, n))
	}
	return errors.Join(err, library.Close())
}

func (c *Cluster) fill(ctx context.Context) error {
	c.data = load.NewData("", keyCount, valueBytes)
	store, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	return errors.Join(c.data.Fill(ctx, store, timeout), store.Close())
}

// warm lets the master allocate until its garbage collector has run. Until then each allocation touches new
// pages, and a range costs three times as much: the rounds would measure which cluster gets past that first.
func (c *Cluster) warm(ctx context.Context) error {
	const ranges = 5000 // each allocates more than 120 KB, and earlier builds collect after 512 MiB
	store, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	run := c.data.Start(ctx, nativeLoad(load.Ranges, 4, 1000), store)
	for run.Total() < ranges && run.Wait(ctx, settleStep) {
	}
	return errors.Join(run.Stop(), store.Close())
}

// verify checks that no acknowledged update is lost.
func (c *Cluster) verify(ctx context.Context) error {
	store, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	return errors.Join(c.data.Verify(ctx, store, timeout), store.Close())
}

// clusters lists all that run.
func (s *session) clusters() []*Cluster {
	all := slices.AppendSeq(slices.Collect(maps.Values(s.ours)), maps.Values(s.reference))
	if s.etcd != nil {
		all = append(all, s.etcd)
	}
	return all
}

func (s *session) stopEtcd() {
	if s.etcd != nil {
		s.etcd.Stop()
	}
}
