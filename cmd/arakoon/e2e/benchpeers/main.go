package benchpeers

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// session is one run of the command.
type session struct {
	harness.Lab
	startEtcd StartEtcd
	against   string
	out       string
	docs      bool
	rounds    int
	duration  time.Duration
	groups    []group

	etcd            *Cluster          // nil: no row needs it
	ours, reference map[bool]*Cluster // by whether they speak TLS; one that doesn't run is absent
	report          report
	patience        time.Duration // what is left of it
}

// Main is the whole command. It exits with 0 when everything ran, with 1 when not, and with 2 when it is called wrongly.
func Main(startEtcd StartEtcd) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	s := &session{startEtcd: startEtcd, ours: map[bool]*Cluster{}, reference: map[bool]*Cluster{}}
	err := s.parse(os.Args[1:])
	if err == nil {
		err = s.Run(ctx, func() error { return s.run(ctx) })
	}
	stop()
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return
	}
	fmt.Fprintln(os.Stderr, "bench-peers:", err)
	if errors.Is(err, harness.ErrUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

func (s *session) parse(args []string) error {
	f := flag.NewFlagSet("bench-peers", flag.ContinueOnError)
	s.Flags(f)
	f.StringVar(&s.against, "against", "", "the `binary` of the earlier build; empty: commit "+referenceCommit+" is built")
	f.StringVar(&s.out, "out", "bin", "`folder` for bench-peers.md, .json and .svg")
	f.BoolVar(&s.docs, "docs", false, "also write the picture and the JSON to docs/images, and the tables into "+page)
	f.IntVar(&s.rounds, "rounds", 5, "how often each cluster gets each load")
	f.DurationVar(&s.duration, "duration", time.Second, "of each measurement")
	only := f.String("only", "", "`parts` of the names of rows, between commas: updates_64_own,reads_1_,tls; empty: all rows")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if s.rounds < 1 || s.duration <= 0 {
		return fmt.Errorf("--rounds and --duration must be positive: %w", harness.ErrUsage)
	}
	if s.groups = choose(strings.Split(*only, ",")); len(s.groups) == 0 {
		return fmt.Errorf("--only %s: no row has that in its name: %w", *only, harness.ErrUsage)
	}
	return nil
}

// choose returns the rows that have one of the parts in their names.
func choose(parts []string) (chosen []group) {
	for _, g := range groups {
		g.rows = slices.DeleteFunc(slices.Clone(g.rows), func(r row) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(g.name(r), part) })
		})
		if len(g.rows) > 0 {
			chosen = append(chosen, g)
		}
	}
	return chosen
}

func (s *session) run(ctx context.Context) error {
	s.report = report{Date: time.Now().Format(time.DateOnly), Processors: runtime.NumCPU(), Rounds: s.rounds, Seconds: s.duration.Seconds()}
	s.patience = time.Duration(s.rounds) * patiencePerRound
	s.findReference(ctx)
	began := time.Now()
	defer s.stopEtcd()
	if err := s.startAll(ctx); err != nil {
		return err
	}
	for i := range s.groups {
		if err := s.measureGroup(ctx, &s.groups[i]); err != nil {
			return err
		}
	}
	for _, c := range s.clusters() {
		if err := c.verify(ctx); err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	fmt.Printf("%s\n%s seconds=%.0f\n", s.report.markdown(), s.report.lastLine(), time.Since(began).Seconds())
	return s.write()
}

// page has the tables between two lines that are this mark.
const (
	page = "docs/performance.md"
	mark = "<!-- make bench-peers BENCH=--docs -->\n"
)

func (s *session) write() error {
	err := errors.Join(s.writeFigures(s.out), writeFile(filepath.Join(s.out, "bench-peers.md"), s.report.markdown()))
	if err != nil || !s.docs {
		return err
	}
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	parts := strings.Split(string(text), mark)
	if len(parts) != 3 {
		return fmt.Errorf("%s must have this line twice: %s", page, mark)
	}
	parts[1] = "\n![The rates of the tables below, as bars.](images/bench-peers.svg)\n\n" + s.report.markdown() + "\n"
	return errors.Join(s.writeFigures("docs/images"), writeFile(page, strings.Join(parts, mark)))
}

func (s *session) writeFigures(dir string) error {
	text, err := s.report.json()
	return errors.Join(err, writeFile(filepath.Join(dir, "bench-peers.json"), text), writeFile(filepath.Join(dir, "bench-peers.svg"), s.report.picture()))
}

func writeFile(path, text string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
}

// say tells of progress.
func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
