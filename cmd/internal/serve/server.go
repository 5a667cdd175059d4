package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/internal/systemd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/node"
	"github.com/openvstorage/arakoon-go/realnet/server"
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
			if slices.ContainsFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, config.VariablePrefix) }) {
				a.PrintWarnings([]string{"the " + config.VariablePrefix + " variables apply only with etcd's flags, and are " +
					"ignored. Next: set these options in " + o.Config})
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
	// OCaml Arakoon's format and accepts connections from nodes that are added to its configuration file.
	Arakoon bool
	Autofix bool
	Etcd    *EtcdOptions // if not nil, replaces Config
	// Task is an optional function to run instead of serving clients. The node stops when it
	// returns.
	Task     func(ctx context.Context, s *server.Server) error
	OnlyPeer string // if not empty, the only peer that the node communicates with
}

// RunNode runs a node until a signal stops it, it fails, or o.Task completes.
func RunNode(a *term.App, o *NodeOptions) error {
	a.Flush = SpoolOutputs(a)
	cfg, warnings, err := o.load()
	a.PrintConfigWarnings(warnings)
	if err != nil {
		return WithProblemPrefix(err)
	}
	n, err := NodeToRun(cfg, o.Name)
	if err != nil {
		return err
	}
	warning, err := CheckRootAtStart(n)
	if err != nil {
		return err
	}
	o.Name = n.Name
	log, err := openNodeLog(a, n, o)
	if err != nil {
		return err
	}
	defer log.Close()
	if warning != "" {
		a.PrintWarnings([]string{warning})
		log.Warn(warning)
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
	var ready func() error
	if o.Etcd != nil {
		for _, text := range o.Etcd.Warnings {
			log.Warn(text)
		}
		if ready, err = o.Etcd.BeforeStart(log.Logger); err != nil {
			return term.WithExitCode(term.ExitConfig, term.WithFileAdvice(err))
		}
		n = &cfg.Nodes[0]
	}
	rc, err := ServerConfig(cfg, n, o, log)
	if err != nil {
		return err
	}
	rc.Functions = a.Functions
	if err := server.FitProcess(&rc); err != nil {
		log.Fatal("node failed to start", "reason", err)
		return startError(cfg, n, err)
	}
	UnlinkWitnessStore(n)
	r := &runningNode{file: cfg, section: n, options: o, log: log, started: make(chan struct{}, 1)}
	if r.node, err = node.Start(cmp.Or(a.Ctx, context.Background()), rc, r.setServer); err != nil {
		return r.startFailed(err)
	}
	if o.Arakoon && n.Witness {
		linkWitnessStore(n)
	}
	if o.Task != nil {
		return runTask(a, r, o.Task)
	}
	if o.single && len(cfg.Nodes) == 1 {
		printQuickStart(a, cfg, n)
	}
	// systemd does not wait for a master, because the first node of a cluster could then never finish starting. A
	// conversion has already waited for all members, and scripts expect the cluster to serve once they have started.
	started := make(chan struct{})
	if ready == nil {
		close(started)
	}
	if o.Etcd != nil {
		go r.announceLikeEtcd(ready, started)
	}
	replayEarlySignal(a, signals)
	return serve(a, r, started, signals)
}

// runningNode is the node of this process. Its Server is replaced whenever the node reopens its
// files.
type runningNode struct {
	node    *node.Node
	file    *config.Config
	section *config.Node
	options *NodeOptions
	log     *nodelog.Log
	server  atomic.Pointer[server.Server] // nil during a reopen, and after one that has failed
	started chan struct{}                 // signals that server has been set
}

// setServer is called by package node with each new Server, and with nil before a reopen.
func (r *runningNode) setServer(srv *server.Server) {
	r.server.Store(srv)
	if srv == nil {
		runtime.GC() // free the old caches before the new ones fill up
		return
	}
	if r.options.Arakoon && r.options.Task == nil {
		go allowNewNodes(srv, r.file)
	}
	select {
	case r.started <- struct{}{}:
	default:
	}
}

// startFailed logs an error of starting or reopening the node, and adds the next step and the exit code.
func (r *runningNode) startFailed(err error) error {
	if e, ok := errors.AsType[*node.UnreadableError](err); ok {
		outlook := e.Advice(term.ShellWord(r.file.File))
		err = remedy.Wrap(fmt.Errorf("%w. %s", e.Damage, outlook.Problem), outlook.Next)
	}
	err = startError(r.file, r.section, err)
	r.log.Fatal("node failed to start", "reason", err)
	return err
}

// status is safe for concurrent use.
func (r *runningNode) status() replica.Status {
	if srv := r.server.Load(); srv != nil {
		return srv.Status()
	}
	return replica.Status{Name: r.section.Name}
}

// runTask runs task and then stops the node, even if the task fails or is interrupted. It
// repeats a task that has failed because the node had to be reopened.
func runTask(a *term.App, r *runningNode, task func(context.Context, *server.Server) error) (failure error) {
	defer func() { _ = r.node.Close() }() // stop has already reported the result
	for {
		select {
		case <-r.started:
		case <-r.node.Done():
			if r.server.Load() == nil {
				return errors.Join(failure, r.startFailed(r.node.Close()))
			}
			return cmp.Or(failure, r.node.Close())
		}
		if srv := r.server.Load(); srv != nil {
			failure = errors.Join(task(a.Ctx, srv), stop(srv.Stop, nil))
			if failure == nil || a.Ctx.Err() != nil {
				return failure
			}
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
	console := a.Stdout
	if o.Etcd != nil && !o.Etcd.LogToStdout {
		console = a.Stderr
	}
	log, err := nodelog.Open(n, nodelog.Options{Stdout: console, Terminal: terminal, Arakoon: o.Arakoon})
	if err != nil {
		return nil, term.WithExitCode(term.ExitConfig,
			term.WithFileAdvice(fmt.Errorf("problem: cannot open the log file of node %s: %w", n.Name, err)))
	}
	return log, nil
}

// ServerConfig builds the server configuration for node n. Relative paths in the configuration
// file are resolved against the working directory.
func ServerConfig(cfg *config.Config, n *config.Node, o *NodeOptions, log *nodelog.Log) (server.Config, error) {
	c, err := server.ConfigOf(cfg, n)
	c.Release = docs.Version()
	c.Etcd = etcd.Start
	c.Log = log.Logger
	c.LogComponents = true
	c.BootstrapWithout = o.Without
	c.CatchUpOnly = o.Task != nil
	c.OnlyPeer = o.OnlyPeer
	return c, err
}

// allowNewNodes reloads the configuration file every second until the server stops, and allows
// newly listed nodes to connect. It ignores an invalid file, which may be in the middle of being
// written.
func allowNewNodes(srv *server.Server, started *config.Config) {
	allowed := server.NodesOf(started)
	for tick := time.Tick(time.Second); ; {
		select {
		case <-tick:
		case <-srv.Done():
			return
		}
		cfg, _, err := config.Load(started.File)
		if err != nil || cfg.ClusterID != started.ClusterID {
			continue
		}
		if nodes := server.NodesOf(cfg); !reflect.DeepEqual(nodes, allowed) && srv.AllowNodes(nodes) == nil {
			allowed = nodes
		}
	}
}

// serve handles signals until the node is stopped or fails. It notifies systemd once started is closed.
func serve(a *term.App, r *runningNode, started <-chan struct{}, signals <-chan os.Signal) error {
	log := r.log
	o := r.options
	stopping := systemd.Announce(r.status, started, log.Logger)
	removed := r.removed()
	for {
		select {
		case <-removed:
			stopping()
			log.Warn("the member has been permanently removed from the cluster",
				"next", "to use it again, move its data directory to a safe place and run etcdctl member add")
			return stop(r.node.Stop, signals)
		case <-r.node.Done():
			stopping()
			err := r.node.Close()
			if r.server.Load() == nil {
				return r.startFailed(err)
			}
			log.Fatal("node stopped unexpectedly", "reason", err)
			writeCrashLog(log)
			return fatalNodeError(o.Name, err)
		case s := <-signals:
			if !isStopSignal(s) {
				go handleSignal(s, log, o) // file I/O may block
				continue
			}
			stopping()
			if o.Etcd == nil { // the output of etcd is only JSON
				fmt.Fprintln(a.Stdout, "got "+signalName(s))
			}
			if err := stop(r.node.Stop, signals); err != nil {
				log.Fatal("node did not stop cleanly", "reason", err)
				return err
			}
			// The scripts of the OCaml Arakoon expect a fatal line. Some scripts for etcd delete the data after one.
			level := slog.LevelInfo
			if o.Arakoon {
				level = config.LevelFatal
			}
			log.Log(context.Background(), level, "node stopped; everything seems OK")
			return nil
		}
	}
}

// stop shuts the node down gracefully. A SIGINT during the shutdown skips the remaining optional
// work. A further SIGTERM has no such effect, because management scripts send it repeatedly.
func stop(shutdown func(context.Context) error, signals <-chan os.Signal) error {
	ctx, cancel := context.WithTimeout(context.Background(), node.CloseTimeout)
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
	return shutdown(ctx)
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
	cfg, _, err := o.load()
	if err != nil || cfg.Node(o.Name) == nil {
		log.Error("failed to reload the configuration; the log level is unchanged", "reason", err)
		return
	}
	log.SetLevels(cfg.Node(o.Name))
	log.Info("reopened the log files and reloaded the log level", "level", nodelog.LevelName(cfg.Node(o.Name).LogLevel))
}
