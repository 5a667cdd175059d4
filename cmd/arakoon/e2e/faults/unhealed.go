package faults

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// Two cases in which an empty disk must get no vote.

// lastWithoutReadmission is the last commit whose nodes never vote again with a new disk.
const lastWithoutReadmission = "eef8cce"

// watchedLeases is for how many lease periods nothing must happen; a readmission takes two or three.
const watchedLeases = 6

// startTwin runs a second machine under the name of a follower that lives.
func (h *healing) startTwin(ctx context.Context) (string, error) {
	before, err := h.memberIDs(ctx)
	if err != nil {
		return "", err
	}
	name, twin, err := h.openTwin(ctx)
	if err != nil {
		return "", err
	}
	if err := errors.Join(twin.Start(name), sleep(ctx, watchedLeases*h.lease)); err != nil {
		return "", err
	}
	page, err := twin.Brief(ctx, name)
	if err == nil && twin.Ready(ctx, name) == nil {
		err = fmt.Errorf("the second %s says that it is healthy", name)
	}
	err = errors.Join(err, h.healthy(ctx), h.haveIDs(ctx, before), twin.Stop(name))
	return fmt.Sprintf("member ids stay; the second %s says %q", name, page.Waiting), err
}

func (h *healing) openTwin(ctx context.Context) (name string, twin *localcluster.Cluster, err error) {
	master, err := h.cluster.WaitMaster(ctx)
	if err != nil {
		return "", nil, err
	}
	name = slices.DeleteFunc(h.cluster.Names(), func(n string) bool { return n == master })[0]
	if err := h.cluster.WriteTwin(name, filepath.Join(h.o.Dir, "twin")); err != nil {
		return "", nil, err
	}
	twin, err = h.o.Open("twin", localcluster.Options{})
	return name, twin, err
}

// control plays the first two rounds with a build that readmits no disk. If that cluster
// lived on, the rounds would prove nothing.
func control(o *options) error {
	binary := filepath.Join(o.Dir, "arakoon-control")
	if err := buildCommit(lastWithoutReadmission, binary); err != nil {
		return err
	}
	t, err := prepare(o, "control", binary, localcluster.Options{ClearText: true})
	if err != nil {
		return err
	}
	defer func() { _ = t.admin.Close() }() // idle
	t.planned = 2
	if err := t.begin(); err != nil {
		return err
	}
	err = t.round(losses[0].name, func(ctx context.Context) (string, error) {
		name, err := t.lose(ctx, losses[0])
		return name + " only learns", errors.Join(err, sleep(ctx, watchedLeases*t.lease))
	})
	if err == nil {
		err = t.diesOf(losses[1])
	}
	t.load.end()
	return errors.Join(err, t.stopAll())
}

// diesOf wants no update acknowledged after a loss, though all processes run.
func (t *torture) diesOf(l loss) error {
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	if _, err := t.lose(ctx, l); err != nil {
		return err
	}
	select {
	case <-t.load.acks.watch():
		return errors.New("an update was acknowledged after two of three disks were lost")
	case <-time.After(watchedLeases * t.lease):
		t.print("control: without readmission the cluster is dead in round 2")
		return t.cluster.Failed()
	}
}
