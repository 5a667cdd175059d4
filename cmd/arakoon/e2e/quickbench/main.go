package quickbench

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// options of a run.
type options struct {
	harness.Lab
	clients  []int
	duration time.Duration
	profile  string
	against  string // another binary; empty: none
	tls      bool
	rounds   int
}

// Run is the verb.
func Run(ctx context.Context, args []string) error {
	if len(args) == 1 && args[0] == echoArg {
		return harness.Serve(echo)
	}
	var o options
	if err := o.parse(args); err != nil {
		return err
	}
	do := measure
	if o.against != "" {
		do = versus
	} else if o.tls {
		do = withTLS
	}
	return o.Lab.Run(ctx, func() error { return do(ctx, &o) })
}

func (o *options) parse(args []string) error {
	f := flag.NewFlagSet("quickbench", flag.ContinueOnError)
	o.Flags(f)
	clients := f.String("clients", "1,64,256", "`numbers` of clients")
	f.DurationVar(&o.duration, "duration", 0, "of each measurement (default 5s; 1s with --against or --tls)")
	f.StringVar(&o.profile, "profile", "", "`folder` for CPU profiles at the most clients; empty: none")
	f.StringVar(&o.against, "against", "", "another `binary`, measured in turn with the first")
	f.BoolVar(&o.tls, "tls", false, "a cluster with mutual TLS, measured in turn with one in clear text")
	f.IntVar(&o.rounds, "rounds", 15, "of both clusters, with --against or --tls")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if o.tls && (o.against != "" || o.profile != "") {
		return fmt.Errorf("--tls goes with neither --against nor --profile: %w", harness.ErrUsage)
	}
	if o.against != "" || o.tls {
		o.duration = cmp.Or(o.duration, time.Second)
	}
	o.duration = cmp.Or(o.duration, 5*time.Second)
	if o.rounds < 1 {
		return fmt.Errorf("--rounds %d: at least one is needed", o.rounds)
	}
	for _, s := range strings.Split(*clients, ",") {
		n, err := strconv.Atoi(s)
		if err != nil || n < 1 {
			return fmt.Errorf("--clients %s: %q is no number of clients", *clients, s)
		}
		o.clients = append(o.clients, n)
	}
	return nil
}

// measure starts everything, runs all measurements and prints them.
func measure(ctx context.Context, o *options) error {
	b, err := start(ctx, o, "", localcluster.Options{})
	if err != nil {
		return err
	}
	if b.echo, err = harness.StartChild("quickbench", echoArg); err != nil {
		return err
	}
	defer b.echo.Stop()
	return b.all(ctx)
}

// bench is a cluster under measurement.
type bench struct {
	o      *options
	c      *localcluster.Cluster
	master string
	pids   []int
	echo   *harness.Child
}

// start runs a cluster in a subfolder, and writes every key once.
func start(ctx context.Context, o *options, folder string, layout localcluster.Options) (*bench, error) {
	c, err := o.Open(folder, layout)
	if err != nil {
		return nil, err
	}
	master, err := harness.Up(ctx, c)
	if err != nil {
		return nil, err
	}
	b := &bench{o: o, c: c, master: master}
	for _, name := range c.Names() {
		b.pids = append(b.pids, c.PID(name))
	}
	fill := load.Batches{Router: b.router(), Cluster: c.Config().ClusterID, Keys: keys, Conns: 4, Steps: 200, Window: 4}
	return b, fill.Run(ctx)
}

func (b *bench) router() *load.Router { return fixed(b.c.Dialer(), b.c.Address(b.master)) }

func (b *bench) all(ctx context.Context) error {
	printHeader()
	var rows []row
	for i := range kinds {
		for _, clients := range b.o.clients {
			r, err := b.row(ctx, &kinds[i], clients)
			if err != nil {
				return err
			}
			r.print()
			rows = append(rows, r)
		}
	}
	last(rows)
	return nil
}

// ask measures one kind of load with one number of clients.
func (b *bench) ask(ctx context.Context, k *kind, clients int, beside func()) (result, error) {
	return b.o.ask(ctx, b.router(), b.c.Config().ClusterID, k, clients, b.pids, beside)
}

// row measures the echo, then the cluster.
func (b *bench) row(ctx context.Context, k *kind, clients int) (row, error) {
	echo, err := b.o.ask(ctx, fixed(certs.Dialer{}, b.echo.Address), k.name[:1], k, clients, []int{b.echo.PID}, nil)
	if err != nil {
		return row{}, fmt.Errorf("echo: %w", err)
	}
	w := &watch{length: b.o.duration, c: b.c, master: b.master}
	beside := w.do
	profiled := b.o.profile != "" && clients == b.o.clients[len(b.o.clients)-1]
	if profiled {
		if err := os.MkdirAll(b.o.profile, 0o755); err != nil {
			return row{}, err
		}
		beside = func() { b.profiles(k) }
	}
	node, err := b.ask(ctx, k, clients, beside)
	if err == nil {
		err = w.err
	}
	if err != nil {
		return row{}, err
	}
	if profiled {
		printTop("CPU of the master, "+k.name, b.profilePath(k, b.master))
	}
	return row{load: k.name, clients: clients, node: node, echo: echo, batch: w.batch, inFlight: w.inFlight}, nil
}

func (b *bench) profilePath(k *kind, node string) string {
	return filepath.Join(b.o.profile, k.name+"-"+node+".pprof")
}

// profiles fetches all nodes' profiles at once.
func (b *bench) profiles(k *kind) {
	var wg sync.WaitGroup
	for _, name := range b.c.Names() {
		wg.Go(func() {
			seconds := max(int(b.o.duration.Seconds()), 1)
			if err := profile(b.c, name, seconds, b.profilePath(k, name)); err != nil {
				fmt.Fprintf(os.Stderr, "quickbench: profile of %s: %v\n", name, err)
			}
		})
	}
	wg.Wait()
}
