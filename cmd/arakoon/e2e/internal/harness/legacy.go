package harness

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// ErrUsage is in the error of arguments that a verb doesn't take.
var ErrUsage = errors.New("--help has what it takes")

// Parse reads a verb's flags; nothing else may be among the arguments.
func Parse(f *flag.FlagSet, args []string) error {
	err := f.Parse(args)
	if err == nil && f.NArg() > 0 {
		err = fmt.Errorf("%s: %q is no flag", f.Name(), f.Arg(0))
	}
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return err
	}
	return fmt.Errorf("%w: %w", err, ErrUsage)
}

// Lab is where a verb runs its clusters.
type Lab struct {
	Binary string // of the nodes
	Dir    string // for data and logs

	mu       sync.Mutex
	clusters []*localcluster.Cluster
}

// Flags declares what says where the binary and the folder are.
func (l *Lab) Flags(f *flag.FlagSet) {
	beside := "arakoon"
	if self, err := os.Executable(); err == nil {
		beside = filepath.Join(filepath.Dir(self), beside)
	}
	f.StringVar(&l.Binary, "arakoon", beside, "the `binary` of the nodes")
	f.StringVar(&l.Dir, "dir", "", "`folder` for data and logs, kept; empty: a temporary one, kept after a failure")
}

// Run makes the folder and calls do. When that returns, or ctx ends, so do all nodes.
func (l *Lab) Run(ctx context.Context, do func() error) (err error) {
	if _, err := os.Stat(l.Binary); err != nil {
		return fmt.Errorf("no binary of arakoon: %w", err)
	}
	keep := l.Dir != ""
	if !keep {
		if l.Dir, err = os.MkdirTemp("", "arakoon-lab-"); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(l.Dir, 0o755); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	err = errors.Join(err, l.close())
	switch {
	case err != nil && !errors.Is(ctx.Err(), context.Canceled):
		return fmt.Errorf("%w (data and logs in %s)", err, l.Dir)
	case !keep:
		_ = os.RemoveAll(l.Dir) // only tidiness
	}
	return err
}

func (l *Lab) close() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.clusters {
		err = errors.Join(err, c.Close())
	}
	return err
}

// Open makes a cluster in a subfolder, without starting it.
func (l *Lab) Open(name string, o localcluster.Options) (*localcluster.Cluster, error) {
	o.Dir, o.Binary = filepath.Join(l.Dir, name), cmp.Or(o.Binary, l.Binary)
	c, err := localcluster.Open(o)
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.clusters = append(l.clusters, c)
	}
	return c, err
}
