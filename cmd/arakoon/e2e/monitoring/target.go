package monitoring

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The victim is the follower that faults strike; some need a second node.
const first, second, victim = "arakoon_0", "arakoon_1", "arakoon_2"

// target is a cluster that Prometheus scrapes.
type target struct {
	*localcluster.Cluster
	name, binary string
	client       *client.Client
	stopLoad     func()
	mounted      bool
}

func openTarget(l *harness.Lab, name string) (*target, error) {
	// Frequent checkpoints: digests are compared at them, and a node that can't write them falls behind.
	o := localcluster.Options{TLS: true, Settings: []localcluster.Setting{{Key: "tlog_max_size", Value: "4194304"}, {Key: "checkpoint_entries", Value: "50"}}}
	if name == idleCluster {
		o.Nodes = 1
	}
	c, err := l.Open(name, o)
	if err == nil && name == healthyCluster {
		err = c.Edit(func(text string) string {
			return strings.Replace(text, "["+victim+"]\n", "["+victim+"]\nwitness = true\n", 1)
		})
	}
	return &target{Cluster: c, name: name, binary: l.Binary}, err
}

func (t *target) start(ctx context.Context) error {
	if t.name == diskCluster {
		if err := t.mount(ctx); err != nil {
			return err
		}
	}
	if err := t.arakoon(ctx, "tls", "issue", "prometheus"); err != nil {
		return err
	}
	if _, err := harness.Up(ctx, t.Cluster); err != nil || t.name == idleCluster {
		return err
	}
	return errors.Join(t.arakoon(ctx, "user", "add", "admin"), t.startLoad(ctx))
}

// startLoad writes and reads a new key 20 times a second.
func (t *target) startLoad(ctx context.Context) (err error) {
	if t.client, err = client.New(t.ClientConfig()); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	wait := repeat(ctx, 50*time.Millisecond, func() { // faults make requests fail
		key := time.Now().Format(time.StampMilli)
		_ = t.client.Set(ctx, key, []byte("value"))
		_, _ = t.client.Get(ctx, key)
	})
	t.stopLoad = func() {
		cancel()
		_, _ = wait(ctx), t.client.Close()
	}
	return nil
}

func (t *target) close() error {
	if t.stopLoad != nil {
		t.stopLoad()
	}
	if !t.mounted {
		return nil
	}
	return errors.Join(t.Stop(victim), command(context.Background(), "umount", t.home()))
}

// settle waits until all nodes are ready, and the victim is a follower.
func (t *target) settle(ctx context.Context) error {
	return until(ctx, func() error {
		if err := errors.Join(t.Ready(ctx, first), t.Ready(ctx, second), t.Ready(ctx, victim)); err != nil {
			return err
		}
		if master, err := harness.WaitMaster(ctx, t.Cluster); master != victim {
			return err
		}
		return errors.Join(fmt.Errorf("%s is master", victim), t.arakoon(ctx, "master", "move", first))
	})
}

func (t *target) ready(ctx context.Context, name string) error {
	return until(ctx, func() error { return t.Ready(ctx, name) })
}

func (t *target) restart(name string) error { return errors.Join(t.Stop(name), t.Start(name)) }

// home is the victim's folder.
func (t *target) home() string { return t.Config().Node(victim).Home }

// arakoon runs a verb on the cluster's file, as an operator would.
func (t *target) arakoon(ctx context.Context, args ...string) error {
	return command(ctx, t.binary, append(args, "--config", t.ConfigPath())...)
}
