package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/systemd"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

func (a *app) serverVerb() *cobra.Command {
	var o nodeOptions
	var dir, listen string
	c := &cobra.Command{
		Use:   "server [--config FILE] [--node NAME]",
		Short: "run a node",
		Long: `Run a node in the foreground until SIGTERM or ctrl-C. Log lines go to the sinks of
the configuration (NODE.log in log_dir), and to the terminal if there is one; those
that nobody takes are lost. SIGUSR1 and SIGHUP read the log level again and open the
log files anew; SIGUSR2 writes the crash log; SIGQUIT logs what every goroutine does.
A ctrl-C during the stop cuts it short. A node that refuses to start
says why and ends with one of Arakoon's exit codes: 43 and 44 for directories, 49 and
50 for the log, 66 for the configuration.

Without --config the file is /etc/arakoon.ini, and without --node the node is the one
with this machine's name or address. If there is no such file, it runs a single node on
loopback, with TLS, that keeps all in a directory of its own: --dir, $STATE_DIRECTORY, or
~/.local/state/arakoon.`,
		Example: `  arakoon server
  arakoon server --config /etc/arakoon.ini --node arakoon_0
  arakoon server --config /etc/arakoon.ini --node arakoon_0 --bootstrap-without arakoon_2`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := o.findFile(a.flags.config, dir, listen); err != nil {
				return err
			}
			o.terminal = isTerminal(a.stderr)
			return a.runNode(&o)
		},
	}
	c.Flags().StringVar(&o.name, "node", "", "which node of the configuration this is")
	c.Flags().StringVar(&dir, "dir", "", "directory of a single node, in place of a configuration")
	c.Flags().StringVar(&listen, "listen", "127.0.0.1", "HOST[:PORT] for clients of a single node, at its first start; later its file says")
	c.Flags().StringSliceVar(&o.without, "bootstrap-without", nil,
		"at the first boot of the cluster: go on without these voters, whose disks are lost")
	return c
}

// nodeOptions say which node to run, and how.
type nodeOptions struct {
	config   string
	name     string // "": the node of this machine
	single   bool   // the file is that of a state directory
	without  []string
	terminal bool // log lines go to standard error too
	arakoon  bool // started in Arakoon's form: its log lines have that too, and nodes that its file gains are let in
	autofix  bool
	// chore is done in place of serving clients, by a node that speaks only to onlyPeer ("": to all).
	chore    func(ctx context.Context, s *realnet.Server) error
	onlyPeer string
}

// isTerminal reports whether somebody reads w as it is written.
func isTerminal(w any) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}

// runNode runs a node until a signal ends it, or it ends itself.
func (a *app) runNode(o *nodeOptions) error {
	a.flush = a.spoolOutputs()
	cfg, warnings, err := config.Load(o.config)
	a.warn(warnings)
	if err != nil {
		return problem(err)
	}
	n, err := nodeToRun(cfg, o.name)
	if err != nil {
		return err
	}
	o.name = n.Name
	log, err := a.openNodeLog(n, o)
	if err != nil {
		return err
	}
	defer log.Close()
	if text := rootWarning(n); text != "" {
		fmt.Fprintln(a.stderr, "warning: "+text)
		log.Warn(text)
	}
	// Before the start, so that no signal is lost.
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGHUP, syscall.SIGQUIT)
	defer signal.Stop(signals)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM) // for good: scripts repeat it, also while the last lines are written
	if o.autofix {
		log.Info("-autofix is not needed: every start cuts a torn end of the log, and needs no close marker")
	}
	for _, w := range warnings {
		log.Warn(w.Text, "file", w.File, "line", w.Line)
	}
	rc, err := serverConfig(cfg, n, o, log)
	if err != nil {
		return err
	}
	rc.Functions = a.functions
	if err := realnet.FitProcess(&rc); err != nil {
		log.Fatal("node does not start", "reason", err)
		return startError(cfg, n, err)
	}
	unlinkWitnessStore(n)
	server, err := realnet.Start(rc)
	if err != nil {
		err = startError(cfg, n, err)
		log.Fatal("node does not start", "reason", err)
		return err
	}
	if o.arakoon && n.Witness {
		linkWitnessStore(n)
	}
	if o.chore != nil {
		return a.doChore(server, o.chore)
	}
	if o.arakoon {
		go welcomeNewcomers(server, cfg)
	}
	if o.single && len(cfg.Nodes) == 1 {
		a.introduce(cfg, n)
	}
	a.repeatEarlySignal(signals)
	return a.serve(server, log, o, signals)
}

// doChore does it and stops the node, also after a failure or a signal.
func (a *app) doChore(server *realnet.Server, chore func(context.Context, *realnet.Server) error) error {
	err := chore(a.ctx, server)
	return errors.Join(err, stop(server, nil))
}

// repeatEarlySignal passes on a signal that came while the configuration was read. It ended only
// the context, which a node doesn't watch: the node would run on until it is killed.
func (a *app) repeatEarlySignal(signals chan<- os.Signal) {
	if a.ctx != nil && a.ctx.Err() != nil && len(signals) == 0 {
		signals <- syscall.SIGTERM
	}
}

func (a *app) openNodeLog(n *config.Node, o *nodeOptions) (*nodelog.Log, error) {
	terminal := a.stderr
	if !o.terminal {
		terminal = nil
	}
	log, err := nodelog.Open(n, nodelog.Options{Stdout: a.stdout, Terminal: terminal, Arakoon: o.arakoon})
	if err != nil {
		return nil, &refusal{refuseConfigured, withFileAdvice(fmt.Errorf("problem: log of node %s: %w", n.Name, err))}
	}
	return log, nil
}

// serverConfig is what the node is started with. Paths of the file count from
// the working directory.
func serverConfig(cfg *config.Config, n *config.Node, o *nodeOptions, log *nodelog.Log) (realnet.Config, error) {
	c := realnet.Config{
		ClusterID: cfg.ClusterID, ClusterIncarnation: cfg.ClusterIncarnation, Name: n.Name, Release: docs.Version(),
		LeasePeriod: cfg.LeasePeriod, BootstrapWithout: o.without, ReadOnly: cfg.ReadOnly,
		Rule: cfg.Rule, Master: cfg.Master, Preferred: cfg.Preferred, StableFor: cfg.StableFor,
		TLogMaxSize: cfg.TLogMaxSize, TLogMaxEntries: cfg.TLogMaxEntries, Log: log.Logger,
		StoreCache: n.StoreCache, StoreFile: n.StoreFile(),
		CheckpointEntries: cfg.CheckpointEntries, CheckpointBytes: cfg.CheckpointBytes, CheckpointPeriod: cfg.CheckpointPeriod,
		HistoryAge: cfg.HistoryAge, HistoryBytes: cfg.HistoryBytes,
		RetentionBytes: cfg.RetentionBytes, RetentionEntries: cfg.RetentionEntries, NoCompression: n.NoCompression,
		HeadThrottling: n.HeadThrottling, MaxValueBytes: cfg.MaxValueBytes, Reporting: n.Reporting, LogComponents: true,
		CatchUpOnly: o.chore != nil, OnlyPeer: o.onlyPeer,
		Etcd: etcd.Start, EtcdProgressPeriod: n.EtcdProgress,
	}
	if t := &cfg.TLS; n.TLSCert != "" {
		c.TLS = realnet.TLS{Paths: certs.Paths{CA: t.CA, Cert: n.TLSCert, Key: n.TLSKey}, Protocol: t.Protocol, Optional: t.Optional,
			Service: t.Service, ValidateService: t.ValidateService, Admin: t.Admin, ValidateAdmin: t.ValidateAdmin}
	}
	if c.StoreCache == 0 {
		c.StoreCache = realnet.DefaultStoreCache
	}
	for _, d := range []struct {
		path string
		to   *string
	}{{n.Home, &c.Home}, {n.TLogDir, &c.TLogDir}, {n.TLXDir, &c.TLXDir}, {n.StoreDir(), &c.StoreDir}, {n.HeadDir, &c.HeadDir}} {
		abs, err := filepath.Abs(d.path)
		if err != nil {
			return c, err
		}
		*d.to = abs
	}
	c.Nodes = peerNodes(cfg)
	return c, nil
}

func peerNodes(cfg *config.Config) (nodes peer.Nodes) {
	for i := range cfg.Nodes {
		m := &cfg.Nodes[i]
		nodes = append(nodes, peer.Node{Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort,
			AdminPort: m.AdminPort, AdminIP: m.AdminIP, EtcdPort: m.EtcdPort, Datacentre: m.Datacentre, Learner: m.Learner, Witness: m.Witness})
	}
	return nodes
}

// welcomeNewcomers looks at the file once a second, until the node ends, and lets in the nodes that it
// has gained. A file that is wrong, as while somebody writes it, changes nothing.
func welcomeNewcomers(server *realnet.Server, started *config.Config) {
	welcomed := peerNodes(started)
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
		if nodes := peerNodes(cfg); !reflect.DeepEqual(nodes, welcomed) && server.Welcome(nodes) == nil {
			welcomed = nodes
		}
	}
}

// serve waits for the end.
func (a *app) serve(server *realnet.Server, log *nodelog.Log, o *nodeOptions, signals <-chan os.Signal) error {
	stopping := systemd.Announce(server.Status, log.Logger)
	for {
		select {
		case <-server.Done():
			stopping()
			err := server.Err()
			log.Fatal("node ends by itself", "reason", err)
			writeCrashLog(log)
			return endError(o.name, err)
		case s := <-signals:
			if !isStopSignal(s) {
				go handleSignal(s, log, o) // a file may hang
				continue
			}
			stopping()
			fmt.Fprintln(a.stdout, "got "+signalName(s))
			if err := stop(server, signals); err != nil {
				log.Fatal("node did not stop cleanly", "reason", err)
				return err
			}
			log.Fatal("node stopped; everything seems OK")
			return nil
		}
	}
}

// stopTimeout bounds a clean stop: management scripts kill after 10 s.
const stopTimeout = 7 * time.Second

// stop ends the node cleanly; a SIGINT meanwhile leaves out what can be left out. A further SIGTERM
// doesn't: management scripts send one after the other.
func stop(server *realnet.Server, signals <-chan os.Signal) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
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

// isStopSignal reports whether a signal asks the node to stop.
func isStopSignal(s os.Signal) bool { return s == syscall.SIGTERM || s == os.Interrupt }

// handleSignal does what the other signals ask for.
func handleSignal(s os.Signal, log *nodelog.Log, o *nodeOptions) {
	switch s {
	case syscall.SIGQUIT:
		stacks := make([]byte, nodelog.SpoolBytes/4)
		log.Warn("got QUIT: this is what every goroutine does", "stacks", string(stacks[:runtime.Stack(stacks, true)]))
	case syscall.SIGUSR2:
		writeCrashLog(log)
	default:
		reload(log, o)
	}
}

// crashLogTimeout is how long a node waits for its crash log: that disk may be why it ends.
const crashLogTimeout = time.Second

func writeCrashLog(log *nodelog.Log) {
	written := make(chan error, 1)
	go func() { written <- log.WriteCrashLog() }()
	select {
	case err := <-written:
		if err != nil {
			log.Error("the crash log could not be written", "reason", err)
		}
	case <-time.After(crashLogTimeout):
	}
}

func signalName(s os.Signal) string {
	if s == os.Interrupt {
		return "INT"
	}
	return "TERM"
}

// reload reads the log level anew and opens the log files anew.
func reload(log *nodelog.Log, o *nodeOptions) {
	if err := log.Reopen(); err != nil {
		log.Error("log files could not be opened anew", "reason", err)
	}
	cfg, _, err := config.Load(o.config)
	if err != nil || cfg.Node(o.name) == nil {
		log.Error("configuration not read again; the log level stays", "reason", err)
		return
	}
	log.SetLevels(cfg.Node(o.name))
	log.Info("log files opened anew, log level read again", "level", nodelog.LevelName(cfg.Node(o.name).LogLevel))
}
