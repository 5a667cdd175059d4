package devcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Parameters of the demo that "arakoon dev --once" runs.
const (
	demoKeys  = 500
	demoNodes = 3 // the smallest cluster that tolerates a failure
)

var (
	// DemoTimeout limits the duration of the whole demo.
	DemoTimeout = 90 * time.Second
	// DemoAttemptTimeout limits one attempt to write a key, which may have to wait for a failover.
	DemoAttemptTimeout = 20 * time.Second
)

// demo holds the state of the failover demo that "arakoon dev --once" runs.
type demo struct {
	a      *term.App
	c      *localcluster.Cluster
	client *client.Client
	start  time.Time
	// written maps every key written so far to its acknowledged value.
	written map[string][]byte
}

// runDemo runs the failover demo. Its last line of output starts with "demo ok", "demo failed" or
// "demo interrupted".
func runDemo(ctx context.Context, a *term.App, o devOptions) (err error) {
	ctx, cancel := context.WithTimeout(ctx, DemoTimeout)
	defer cancel()
	if o.dir == "" {
		if o.dir, err = os.MkdirTemp("", "arakoon-demo-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.dir)) }()
	}
	c, err := openCluster(o)
	if err != nil {
		return err
	}
	if n := len(c.Names()); n != demoNodes {
		return errors.Join(fmt.Errorf("the demo requires %d nodes, but configuration file %s lists %d", demoNodes, c.ConfigPath(), n), c.Close())
	}
	t := &demo{a: a, c: c, start: time.Now(), written: map[string][]byte{}}
	if t.client, err = connect.NewClient(a, c.Config()); err != nil {
		return errors.Join(err, c.Close())
	}
	last, err := t.run(ctx)
	if ctx.Err() != nil { // interrupted or timed out
		fmt.Fprintf(a.Stdout, "demo interrupted seconds=%.1f\n", time.Since(t.start).Seconds())
		return errors.Join(ctx.Err(), t.client.Close(), c.Close())
	}
	if err != nil {
		fmt.Fprintln(a.Stderr, nodeLogs(c))
	}
	err = errors.Join(err, t.client.Close(), c.Close())
	if err != nil {
		fmt.Fprintf(a.Stdout, "demo failed seconds=%.1f\n", time.Since(t.start).Seconds())
		return err
	}
	t.logf("stopped all nodes")
	fmt.Fprintf(a.Stdout, "demo ok %s seconds=%.1f\n", last, time.Since(t.start).Seconds())
	return nil
}

// logf prints a completed step, prefixed with the time since the demo started.
func (t *demo) logf(format string, args ...any) {
	fmt.Fprintf(t.a.Stdout, "[%5.2f s] %s\n", time.Since(t.start).Seconds(), fmt.Sprintf(format, args...))
}

// run executes the steps of the demo and returns the key=value fields for its summary line.
func (t *demo) run(ctx context.Context) (string, error) {
	t.logf("three-node cluster with lease period %v in %s", t.c.Config().LeasePeriod, t.c.Dir())
	for _, name := range t.c.Names() {
		if err := t.c.Start(name); err != nil {
			return "", err
		}
		t.logf("started %s, pid %d", name, t.c.PID(name))
	}
	master, err := t.c.WaitMaster(ctx)
	if err != nil {
		return "", err
	}
	t.logf("%s is master", master)
	if err := t.writeAndRead(ctx, "before"); err != nil {
		return "", err
	}
	pid := t.c.PID(master)
	killed := time.Now()
	if err := t.c.Kill(master); err != nil {
		return "", err
	}
	t.logf("killed the master %s, pid %d, with SIGKILL", master, pid)
	next, err := t.afterKill(ctx, master, killed)
	if err != nil {
		return "", err
	}
	if err := t.c.Start(master); err != nil {
		return "", err
	}
	t.logf("restarted %s, pid %d", master, t.c.PID(master))
	page, err := t.c.WaitEqual(ctx)
	if err != nil {
		return "", err
	}
	if int(page.KeyCount) < len(t.written) {
		return "", fmt.Errorf("the cluster contains only %d keys, but %d keys were written successfully", page.KeyCount, len(t.written))
	}
	t.logf("all three nodes hold the same %d keys at instance %d, content digest %s", page.KeyCount, page.Instance, page.ContentDigest)
	return fmt.Sprintf("digest=%s new_master=%s", term.ShortDigest(page.ContentDigest), next), nil
}

// afterKill measures how long the failover takes, writes and reads through the new master, and
// returns its name.
func (t *demo) afterKill(ctx context.Context, dead string, killed time.Time) (string, error) {
	// The first successful update after the kill marks the end of the outage.
	if err := t.set(ctx, "after/first", []byte("x")); err != nil {
		return "", fmt.Errorf("no update succeeded after the master was killed: %w", err)
	}
	took := time.Since(killed)
	next, err := t.c.WaitMaster(ctx)
	if err != nil {
		return "", err
	}
	if next == dead {
		return "", fmt.Errorf("node %s was killed but is still reported as master", dead)
	}
	t.logf("%s is master now; the first update succeeded %.2f s after the kill", next, took.Seconds())
	return next, t.writeAndRead(ctx, "after")
}

// writeAndRead writes demoKeys keys, and then reads back and verifies every key acknowledged so
// far.
func (t *demo) writeAndRead(ctx context.Context, phase string) error {
	start := time.Now()
	for i := range demoKeys {
		key := fmt.Sprintf("%s/%04d", phase, i)
		if err := t.set(ctx, key, fmt.Appendf(nil, "value %d of %s", i, phase)); err != nil {
			return err
		}
	}
	took := time.Since(start)
	for key, want := range t.written {
		got, err := t.client.Get(ctx, key)
		if err != nil {
			return fmt.Errorf("cannot read back key %s: %w", key, err)
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("read of key %s returned %q, expected the acknowledged value %q", key, got, want)
		}
	}
	t.logf("wrote %d keys sequentially in %.2f s and read back all %d acknowledged keys", demoKeys, took.Seconds(), len(t.written))
	return nil
}

// set writes a key. It retries if the outcome is unknown, which is safe because the write is
// idempotent. If a node has crashed, set fails immediately. Otherwise the crash would go unnoticed
// until the demo kills the master and the cluster loses its quorum.
func (t *demo) set(ctx context.Context, key string, value []byte) error {
	for {
		if err := t.c.Failed(); err != nil {
			return err
		}
		once, cancel := context.WithTimeout(ctx, DemoAttemptTimeout)
		err := t.client.Set(once, key, value)
		cancel()
		if err == nil {
			t.written[key] = value
			return nil
		}
		if ctx.Err() != nil || !errors.Is(err, client.ErrOutcomeUnknown) && !client.Retryable(err) {
			return fmt.Errorf("writing %s: %w", key, err)
		}
	}
}

// logTail is the number of bytes shown from the end of each node's log after a failure.
const logTail = 4000

// nodeLogs returns the tail of each node's log file and captured output.
func nodeLogs(c *localcluster.Cluster) string {
	var b strings.Builder
	for _, name := range c.Names() {
		for _, path := range []string{c.LogPath(name), c.OutputPath(name)} {
			text, err := os.ReadFile(path)
			if err != nil || len(text) == 0 {
				continue
			}
			if len(text) > logTail {
				text = text[len(text)-logTail:]
			}
			fmt.Fprintf(&b, "--- end of %s\n%s\n", path, text)
		}
	}
	return b.String()
}
