package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/systemd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// ServerCommand returns the command "arakoon server".
func ServerCommand(a *term.App) *cobra.Command {
	var o NodeOptions
	var dir, listen string
	c := &cobra.Command{
		Use:   "server [--config FILE] [--node NAME]",
		Short: "Run a node",
		Long: `Run a node in the foreground until SIGTERM or Ctrl-C. Log messages go to the
configured sinks (by default NODE.log in log_dir), and to the terminal if there is
one. Messages are dropped if a sink cannot keep up. The node handles these signals:

  SIGTERM, SIGINT   shut down; a SIGINT during shutdown skips optional work
  SIGUSR1, SIGHUP   reload the log level and reopen the log files
  SIGUSR2           write the crash log
  SIGQUIT           log the stacks of all goroutines

A node that cannot start prints the reason and exits with the same status as the
OCaml Arakoon, for example 43 or 44 for a directory, 49 or 50 for the transaction
log, and 66 for the configuration.

The default for --config is /etc/arakoon.ini. The default for --node is the node
with this machine's name or address. If there is no configuration file, the command
runs a single node on the loopback interface with TLS. That node keeps all its files
in --dir, $STATE_DIRECTORY or ~/.local/state/arakoon, including a configuration
file like that of "arakoon init".`,
		Example: `  arakoon server
  arakoon server --config /etc/arakoon.ini --node arakoon_0
  arakoon server --config /etc/arakoon.ini --node arakoon_0 --bootstrap-without arakoon_2`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := o.resolveConfig(a.Flags.Config, dir, listen); err != nil {
				return err
			}
			o.terminal = term.IsTerminal(a.Stderr)
			return RunNode(a, &o)
		},
	}
	c.Flags().StringVar(&o.Name, "node", "", "name of the node to run")
	c.Flags().StringVar(&dir, "dir", "", "state directory of a single node, instead of --config")
	c.Flags().StringVar(&listen, "listen", "127.0.0.1", "client address of a single node as HOST[:PORT]; used only at the first start")
	c.Flags().StringSliceVar(&o.Without, "bootstrap-without", nil,
		"bootstrap the cluster without these voters, whose disks are lost")
	return c
}

// NodeOptions specifies which node to run and how to run it.
type NodeOptions struct {
	Config string
	Name   string // empty to select this machine's node
	// single is true for a standalone node whose configuration file is kept in its state directory.
	single   bool
	Without  []string
	terminal bool // also log to standard error
	// Arakoon is set if the node was started with the legacy command line. Such a node logs in the
	// OCaml Arakoon's format and admits nodes that are added to its configuration file.
	Arakoon bool
	Autofix bool
	// Task is an optional function to run instead of serving clients. The node stops when it
	// returns.
	Task     func(ctx context.Context, s *realnet.Server) error
	OnlyPeer string // if not empty, the only peer that the node communicates with
}

// RunNode runs a node until a signal stops it, it fails, or o.Task completes.
func RunNode(a *term.App, o *NodeOptions) error {
	a.Flush = SpoolOutputs(a)
	cfg, warnings, err := config.Load(o.Config)
	a.PrintConfigWarnings(warnings)
	if err != nil {
		return WithProblemPrefix(err)
	}
	n, err := NodeToRun(cfg, o.Name)
	if err != nil {
		return err
	}
	o.Name = n.Name
	log, err := openNodeLog(a, n, o)
	if err != nil {
		return err
	}
	defer log.Close()
	if text := RootWarning(n); text != "" {
		fmt.Fprintln(a.Stderr, "warning: "+text)
		log.Warn(text)
	}
	// Subscribe before starting the node, so that no signal is lost.
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGHUP, syscall.SIGQUIT)
	defer signal.Stop(signals)
	// Keep catching SIGTERM until the process exits. Management scripts send it repeatedly, and it
	// must not kill the process while the last log lines are being written.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	if o.Autofix {
		log.Info("-autofix is not needed: a node truncates a torn write at startup and needs no close marker")
	}
	for _, w := range warnings {
		log.Warn(w.Text, "file", w.File, "line", w.Line)
	}
	rc, err := ServerConfig(cfg, n, o, log)
	if err != nil {
		return err
	}
	rc.Functions = a.Functions
	if err := realnet.FitProcess(&rc); err != nil {
		log.Fatal("node failed to start", "reason", err)
		return startError(cfg, n, err)
	}
	UnlinkWitnessStore(n)
	node := &runningNode{ctx: cmp.Or(a.Ctx, context.Background()), file: cfg, section: n, options: o, log: log}
	if err := node.start(rc); err != nil {
		return err
	}
	if o.Arakoon && n.Witness {
		linkWitnessStore(n)
	}
	if o.Task != nil {
		return runTask(a, node, o.Task)
	}
	if o.single && len(cfg.Nodes) == 1 {
		printQuickStart(a, cfg, n)
	}
	replayEarlySignal(a, signals)
	return serve(a, node, signals)
}

// runningNode is the node of this process. Its Server is replaced whenever the node reopens its
// files.
type runningNode struct {
	ctx     context.Context // cancelled by a termination signal
	file    *config.Config
	section *config.Node
	options *NodeOptions
	log     *nodelog.Log
	server  atomic.Pointer[realnet.Server] // nil during a reopen
}

func (r *runningNode) start(rc realnet.Config) error {
	server, err := realnet.Start(rc)
	if isUnusable(err) {
		if err = r.rejoin(rc, err); err == nil {
			server, err = realnet.Start(rc)
		}
	}
	if err != nil {
		err = startError(r.file, r.section, err)
		r.log.Fatal("node failed to start", "reason", err)
		return err
	}
	r.server.Store(server)
	if r.options.Arakoon && r.options.Task == nil {
		go admitNewNodes(server, r.file)
	}
	return nil
}

// reopen starts the successor of a Server that has stopped. It returns false if there is none.
func (r *runningNode) reopen() (bool, error) {
	rc, ok := r.server.Load().Successor()
	if !ok {
		return false, nil
	}
	// Free the old caches before the new ones fill up.
	r.server.Store(nil)
	runtime.GC()
	return true, r.start(rc)
}

// status is safe for concurrent use.
func (r *runningNode) status() replica.Status {
	if server := r.server.Load(); server != nil {
		return server.Status()
	}
	return replica.Status{Name: r.section.Name}
}

// runTask runs task and then stops the node, even if the task fails or is interrupted. It
// repeats a task that has failed because the node had to be reopened.
func runTask(a *term.App, node *runningNode, task func(context.Context, *realnet.Server) error) error {
	for {
		server := node.server.Load()
		failure := errors.Join(task(a.Ctx, server), stop(server, nil))
		if failure == nil || a.Ctx.Err() != nil {
			return failure
		}
		if reopened, err := node.reopen(); !reopened || err != nil {
			return errors.Join(failure, err)
		}
	}
}

// replayEarlySignal queues a SIGTERM if a termination signal arrived before the node installed its
// signal handler. Such an early signal only cancels a.Ctx. A running node does not monitor that
// context, so the signal would otherwise be lost.
func replayEarlySignal(a *term.App, signals chan<- os.Signal) {
	if a.Ctx != nil && a.Ctx.Err() != nil && len(signals) == 0 {
		signals <- syscall.SIGTERM
	}
}

func openNodeLog(a *term.App, n *config.Node, o *NodeOptions) (*nodelog.Log, error) {
	terminal := a.Stderr
	if !o.terminal {
		terminal = nil
	}
	log, err := nodelog.Open(n, nodelog.Options{Stdout: a.Stdout, Terminal: terminal, Arakoon: o.Arakoon})
	if err != nil {
		return nil, term.WithExitCode(term.ExitConfig,
			term.WithFileAdvice(fmt.Errorf("problem: cannot open the log file of node %s: %w", n.Name, err)))
	}
	return log, nil
}

// ServerConfig builds the realnet configuration for node n. Relative paths in the configuration
// file are resolved against the working directory.
func ServerConfig(cfg *config.Config, n *config.Node, o *NodeOptions, log *nodelog.Log) (realnet.Config, error) {
	c := realnet.Config{
		ClusterID: cfg.ClusterID, ClusterIncarnation: cfg.ClusterIncarnation, Name: n.Name, Release: docs.Version(),
		ExplicitBootstrap: cfg.ExplicitBootstrap, InitialAdmin: cfg.InitialAdmin,
		LeasePeriod: cfg.LeasePeriod, DiskTimeout: cfg.DiskTimeout, BootstrapWithout: o.Without, ReadOnly: cfg.ReadOnly,
		Rule: cfg.Rule, Master: cfg.Master, Preferred: cfg.Preferred, StableFor: cfg.StableFor,
		TLogMaxSize: cfg.TLogMaxSize, TLogMaxEntries: cfg.TLogMaxEntries, Log: log.Logger,
		StoreCache: n.StoreCache, StoreFile: n.StoreFile(),
		CheckpointEntries: cfg.CheckpointEntries, CheckpointBytes: cfg.CheckpointBytes, CheckpointPeriod: cfg.CheckpointPeriod,
		HistoryAge: cfg.HistoryAge, HistoryBytes: cfg.HistoryBytes, ScrubPeriod: cfg.ScrubPeriod,
		BackupDestination: cfg.BackupDestination, BackupInterval: cfg.BackupInterval, BackupRetention: cfg.BackupRetention,
		RetentionBytes: cfg.RetentionBytes, RetentionEntries: cfg.RetentionEntries, NoCompression: n.NoCompression,
		HeadThrottling: n.HeadThrottling, MaxValueBytes: cfg.MaxValueBytes, Reporting: n.Reporting, LogComponents: true,
		CatchUpOnly: o.Task != nil, OnlyPeer: o.OnlyPeer,
		Etcd: etcd.Start, EtcdProgressPeriod: n.EtcdProgress, EnableEtcd: cfg.EnableEtcd,
	}
	if t := &cfg.TLS; n.TLSCert != "" {
		c.TLS = realnet.TLS{Paths: certs.Paths{CA: t.CA, Cert: n.TLSCert, Key: n.TLSKey}, Protocol: t.Protocol, Optional: t.Optional,
			Service: t.Service, ValidateService: t.ValidateService, Admin: t.Admin, ValidateAdmin: t.ValidateAdmin}
	}
	c.Limits.Connections = n.MaxConnections
	if c.StoreCache == 0 {
		c.StoreCache = realnet.DefaultStoreCache
	}
	c.Nodes = PeerNodes(cfg)
	err := SetDirectories(&c, n)
	return c, err
}

// SetDirectories sets the directories in c to the absolute paths of those of n.
func SetDirectories(c *realnet.Config, n *config.Node) error {
	for _, d := range []struct {
		path string
		to   *string
	}{{n.Home, &c.Home}, {n.TLogDir, &c.TLogDir}, {n.TLXDir, &c.TLXDir}, {n.StoreDir(), &c.StoreDir}, {n.HeadDir, &c.HeadDir}} {
		abs, err := filepath.Abs(d.path)
		if err != nil {
			return err
		}
		*d.to = abs
	}
	return nil
}

// PeerNodes returns the nodes of cfg in the form that the peer transport uses.
func PeerNodes(cfg *config.Config) (nodes peer.Nodes) {
	for i := range cfg.Nodes {
		m := &cfg.Nodes[i]
		nodes = append(nodes, peer.Node{Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort,
			AdminPort: m.AdminPort, AdminIP: m.AdminIP, EtcdPort: m.EtcdPort, Datacentre: m.Datacentre, Learner: m.Learner, Witness: m.Witness})
	}
	return nodes
}

// admitNewNodes reloads the configuration file every second until the server stops, and allows
// newly listed nodes to connect. It ignores an invalid file, which may be in the middle of being
// written.
func admitNewNodes(server *realnet.Server, started *config.Config) {
	admitted := PeerNodes(started)
	for tick := time.Tick(time.Second); ; {
		select {
		case <-tick:
		case <-server.Done():
			return
		}
		cfg, _, err := config.Load(started.File)
		if err != nil || cfg.ClusterID != started.ClusterID {
			continue
		}
		if nodes := PeerNodes(cfg); !reflect.DeepEqual(nodes, admitted) && server.AdmitNodes(nodes) == nil {
			admitted = nodes
		}
	}
}

// serve handles signals until the node is stopped or fails. A signal that arrives during a
// reopen is handled as soon as the node is open again.
func serve(a *term.App, node *runningNode, signals <-chan os.Signal) error {
	log := node.log
	o := node.options
	stopping := systemd.Announce(node.status, log.Logger)
	for {
		select {
		case <-node.server.Load().Done():
			reopened, err := node.reopen()
			if reopened && err == nil {
				continue
			}
			stopping()
			if reopened {
				return err
			}
			err = node.server.Load().Err()
			log.Fatal("node stopped unexpectedly", "reason", err)
			writeCrashLog(log)
			return fatalNodeError(o.Name, err)
		case s := <-signals:
			if !isStopSignal(s) {
				go handleSignal(s, log, o) // file I/O may block
				continue
			}
			stopping()
			fmt.Fprintln(a.Stdout, "got "+signalName(s))
			if err := stop(node.server.Load(), signals); err != nil {
				log.Fatal("node did not stop cleanly", "reason", err)
				return err
			}
			log.Fatal("node stopped; everything seems OK")
			return nil
		}
	}
}

// StopTimeout limits a graceful shutdown. It is below the 10 seconds after which Arakoon's
// management scripts kill the process.
const StopTimeout = 7 * time.Second

// stop shuts the node down gracefully. A SIGINT during the shutdown skips the remaining optional
// work. A further SIGTERM has no such effect, because management scripts send it repeatedly.
func stop(server *realnet.Server, signals <-chan os.Signal) error {
	ctx, cancel := context.WithTimeout(context.Background(), StopTimeout)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		for {
			select {
			case s := <-signals:
				if s == os.Interrupt {
					cancel()
				}
			case <-ended:
				return
			}
		}
	}()
	return server.Stop(ctx)
}

func isStopSignal(s os.Signal) bool { return s == syscall.SIGTERM || s == os.Interrupt }

// handleSignal handles the signals that do not stop the node: SIGQUIT, SIGUSR1, SIGUSR2 and SIGHUP.
func handleSignal(s os.Signal, log *nodelog.Log, o *NodeOptions) {
	switch s {
	case syscall.SIGQUIT:
		stacks := make([]byte, nodelog.SpoolBytes/4)
		log.Warn("got QUIT: dumping the stacks of all goroutines", "stacks", string(stacks[:runtime.Stack(stacks, true)]))
	case syscall.SIGUSR2:
		writeCrashLog(log)
	default:
		reload(log, o)
	}
}

// CrashLogTimeout limits the wait for the crash log to be written, because a hung disk may be the
// reason why the node is exiting.
var CrashLogTimeout = time.Second

func writeCrashLog(log *nodelog.Log) {
	written := make(chan error, 1)
	go func() { written <- log.WriteCrashLog() }()
	select {
	case err := <-written:
		if err != nil {
			log.Error("failed to write the crash log", "reason", err)
		}
	case <-time.After(CrashLogTimeout):
	}
}

func signalName(s os.Signal) string {
	if s == os.Interrupt {
		return "INT"
	}
	return "TERM"
}

// reload reopens the log files and reloads the log levels from the configuration file.
func reload(log *nodelog.Log, o *NodeOptions) {
	if err := log.Reopen(); err != nil {
		log.Error("failed to reopen the log files", "reason", err)
	}
	cfg, _, err := config.Load(o.Config)
	if err != nil || cfg.Node(o.Name) == nil {
		log.Error("failed to reload the configuration; the log level is unchanged", "reason", err)
		return
	}
	log.SetLevels(cfg.Node(o.Name))
	log.Info("reopened the log files and reloaded the log level", "level", nodelog.LevelName(cfg.Node(o.Name).LogLevel))
}
