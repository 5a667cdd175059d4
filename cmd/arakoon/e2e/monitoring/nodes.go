package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

func killing(names ...string) func(context.Context, *target) (repair, error) {
	return func(_ context.Context, t *target) (_ repair, err error) {
		for _, name := range names {
			err = errors.Join(err, t.Kill(name))
		}
		return func(context.Context) error { return harness.StartAll(t.Cluster) }, err
	}
}

// wipeWithoutMajority leaves no majority that could give the new disk a vote.
func wipeWithoutMajority(ctx context.Context, t *target) (repair, error) {
	startAll, err := killing(second, victim)(ctx, t)
	return startAll, errors.Join(err, os.RemoveAll(t.home()), os.Mkdir(t.home(), 0o755), t.Start(victim))
}

func releaseOften(ctx context.Context, t *target) (repair, error) {
	return repeat(ctx, 500*time.Millisecond, func() { _ = t.arakoon(ctx, "master", "release") }), nil // a refused one is tried again
}

// learner is the node that joins.
const learner = "arakoon_3"

func promoteDeadLearner(ctx context.Context, t *target) (repair, error) {
	if err := t.addLearner(ctx); err != nil {
		return nil, err
	}
	takeBack := func(ctx context.Context) error {
		return errors.Join(t.arakoon(ctx, "member", "remove", learner), t.Drop(learner))
	}
	if err := errors.Join(t.Kill(learner), t.arakoon(ctx, "member", "promote", learner, "--timeout", "2s")); exitCode(err) != exitGoesOn {
		return takeBack, errors.Join(fmt.Errorf("member promote should end with exit code %d", exitGoesOn), err)
	}
	return takeBack, nil
}

func (t *target) addLearner(ctx context.Context) error {
	page, err := t.Brief(ctx, first)
	if err != nil {
		return err
	}
	return errors.Join(t.Set(localcluster.Setting{Key: "cluster_incarnation", Value: page.Cluster}), t.Add(learner, ""), t.Start(learner),
		t.arakoon(ctx, "member", "add", "--learner", learner))
}

// exitGoesOn is the exit code of a command that has stopped waiting for a change of members.
const exitGoesOn = 6

func shortCertificates(ctx context.Context, t *target) (repair, error) {
	renew := func(ctx context.Context) error { return t.arakoon(ctx, "tls", "renew") }
	return renew, t.arakoon(ctx, "tls", "renew", "--days", "10")
}

// peerWithoutTLS restarts the second node with a file that switches TLS off.
func peerWithoutTLS(_ context.Context, t *target) (repair, error) {
	restartWith := func(file string) error {
		return errors.Join(t.Edit(func(string) string { return file }), t.restart(second))
	}
	text, err := os.ReadFile(t.ConfigPath())
	if err != nil {
		return nil, err
	}
	return func(context.Context) error { return restartWith(string(text)) },
		restartWith(strings.Replace(string(text), "[global]\n", "[global]\nclear_text = true\n", 1))
}

func exhaustDescriptors(ctx context.Context, t *target) (repair, error) {
	restart := func(context.Context) error { return t.restart(victim) }
	for range 200 {
		c, err := client.New(t.ClientConfig())
		if err != nil {
			return restart, err
		}
		context.AfterFunc(ctx, func() { _ = c.Close() })
		if _, err := c.Ping(ctx, victim); err != nil {
			return restart, err
		}
	}
	return restart, command(ctx, "prlimit", "--nofile=256", "--pid", strconv.Itoa(t.PID(victim)))
}
