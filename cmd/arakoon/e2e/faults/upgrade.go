package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// build is a binary of one version.
type build struct {
	version byte
	binary  string
}

// upgrade replaces builds node by node, under load: the last one of the version before by
// this one, and this one by one of the next version.
func upgrade(o *options) error {
	before, next, err := otherBuilds(o.Dir)
	if err != nil {
		return err
	}
	this := build{before.version + 1, o.Binary}
	t, err := prepare(o, "", before.binary, localcluster.Options{ClearText: true})
	if err != nil {
		return err
	}
	t.planned, t.load.timeout = 2*len(steps), patience
	err = t.all(func() error {
		if err := t.replaceAll(before, this); err != nil {
			return err
		}
		return t.replaceAll(this, next)
	})
	if err != nil {
		return err
	}
	j, cs := judge(t.histories, o.Dir), t.load.counters
	refused := t.load.refused.Load()
	fmt.Printf("rolled=%d acked=%d lost=%d stale=%d refused=%d porcupine=%s\n", t.rounds, cs.acks, cs.lost, cs.stale, refused, j.word())
	if err := t.findings(j); err != nil || refused == 0 {
		return err
	}
	return fmt.Errorf("%d operations found nobody who took them within %v", refused, patience)
}

// steps replaces one build by another: two nodes go forward and back again, then all three
// go forward.
var steps = []struct {
	node    int
	forward bool
}{{0, true}, {1, true}, {0, false}, {1, false}, {0, true}, {1, true}, {2, true}}

// replaceAll takes all steps from one build to the next, and sees that there is no way back.
func (t *torture) replaceAll(from, to build) error {
	for k, s := range steps {
		if k == len(steps)-1 && to.version == membersSince {
			if err := t.membersStay(); err != nil {
				return err
			}
		}
		name, with := t.cluster.Names()[s.node], from
		if s.forward {
			with = to
		}
		err := t.round("replace", func(ctx context.Context) (string, error) {
			return fmt.Sprintf("%s speaks up to version %d", name, with.version), t.replace(ctx, name, with)
		})
		if err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	if err := t.speak(ctx, to.version); err != nil {
		return err
	}
	return t.noWayBack(ctx, t.cluster.Names()[0], from, to)
}

// membersSince is the version that can change members.
const membersSince = 3

// membersStay wants a change of members refused, with the reason, while the last node has the
// build before.
func (t *torture) membersStay() error {
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	names := t.cluster.Names()
	_, err := t.command(ctx, "member", "remove", names[1])
	if said := fmt.Sprint(err); !strings.Contains(said, "version") || !strings.Contains(said, names[2]) {
		return fmt.Errorf("member remove should be refused for the version of %s, and gave: %s", names[2], said)
	}
	t.print("a change of members is refused: %v", err)
	return nil
}

// replace stops a node and starts it with another build, as an operator would: it goes on
// once the node says that it is ready.
func (t *torture) replace(ctx context.Context, name string, with build) error {
	if err := t.cluster.Stop(name); err != nil {
		return err
	}
	t.cluster.Use(name, with.binary)
	if err := t.cluster.Start(name); err != nil {
		return err
	}
	return t.ready(ctx, name)
}

// speak waits until the cluster has gone on to a version.
func (t *torture) speak(ctx context.Context, version byte) error {
	for _, name := range t.cluster.Names() {
		for {
			page, err := t.cluster.Brief(ctx, name)
			if err == nil && page.Version == version {
				break
			}
			if sleep(ctx, 50*time.Millisecond) != nil {
				return fmt.Errorf("all nodes speak version %d, and the cluster stays at %d, says %s", version, page.Version, name)
			}
		}
	}
	t.print("the cluster speaks version %d", version)
	return nil
}

// noWayBack starts the build before on a node's directory: it must end, and say why.
func (t *torture) noWayBack(ctx context.Context, name string, from, to build) error {
	if err := t.cluster.Stop(name); err != nil {
		return err
	}
	if err := t.mustEnd(ctx, name, from); err != nil {
		return fmt.Errorf("a build of version %d, though the cluster speaks %d: %w", from.version, to.version, err)
	}
	t.print("a build of version %d is refused: %s", from.version, lastLine(t.cluster, name))
	return t.replace(ctx, name, to)
}

// mustEnd starts a node with a build that can't go on from its directory, and waits until it has ended.
func (t *torture) mustEnd(ctx context.Context, name string, with build) error {
	t.cluster.Use(name, with.binary)
	if err := t.cluster.Start(name); err != nil {
		return err
	}
	for t.cluster.Ended()[name] == nil {
		if sleep(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("%s runs on, and should end", name)
		}
	}
	return nil
}

// lastLine is the last of what a node wrote to its output.
func lastLine(c *localcluster.Cluster, name string) string {
	b, err := os.ReadFile(filepath.Clean(c.OutputPath(name)))
	if err != nil {
		return err.Error()
	}
	lines := slices.Collect(strings.Lines(strings.TrimSpace(string(b))))
	return lines[len(lines)-1]
}
