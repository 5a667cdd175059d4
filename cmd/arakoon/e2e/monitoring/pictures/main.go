package pictures

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// options are the flags.
type options struct {
	out, all string // folders
	warmUp   time.Duration
}

// Run is the verb.
func Run(ctx context.Context, args []string) error {
	var l harness.Lab
	var o options
	f := flag.NewFlagSet("pictures", flag.ContinueOnError)
	l.Flags(f)
	f.StringVar(&o.out, "out", filepath.Join("docs", "images"), "`folder` for the pictures of the documents")
	f.StringVar(&o.all, "all", "", "`folder` for whole pages in every window; empty: they are only checked")
	f.DurationVar(&o.warmUp, "warm-up", time.Minute, "how long the load runs before the first picture")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	return l.Run(ctx, func() error { return run(ctx, &l, o) })
}

func run(ctx context.Context, l *harness.Lab, o options) error {
	began := time.Now()
	b, err := startBrowser(ctx, filepath.Join(l.Dir, "chromium"))
	if err != nil {
		return err
	}
	defer b.close()
	pages, err := playScenes(ctx, l, o.warmUp)
	if err != nil {
		return err
	}
	written := 0
	for _, p := range pages {
		if err := p.show(b, o); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		written += len(p.pictures)
	}
	fmt.Printf("pictures written=%d checked=%d seconds=%.0f\n", written, len(pages)*len(windows), time.Since(began).Seconds())
	return nil
}

func writeFile(dir, name string, content []byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name), content, 0o644)
}
