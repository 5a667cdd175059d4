package pictures

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// Bytes of a node's disk, and how many of them fillDisk leaves.
const (
	diskBytes = 512 << 20
	leftBytes = 28 << 20
)

// onSmallDisk is a script that stands in for the binary. Its arguments are those of cluster.Start, and the
// node's home is beside the file.
const onSmallDisk = `#!/bin/sh
exec unshare --map-root-user --mount sh -c \
  'mount -t tmpfs -o size=%d none "${3%%/*}/$5" && exec "$ARAKOON_BINARY" "$@"' - "$@"
`

// nodes is the cluster. Pages are its first master's; things happen to its last follower.
type nodes struct {
	*localcluster.Cluster
	master    string
	followers []string
}

func startNodes(ctx context.Context, l *harness.Lab) (*nodes, error) {
	script := filepath.Join(l.Dir, "on-small-disk")
	if err := os.WriteFile(script, fmt.Appendf(nil, onSmallDisk, diskBytes), 0o755); err != nil {
		return nil, err
	}
	c, err := l.Open("ricky", localcluster.Options{Binary: script, Env: []string{"ARAKOON_BINARY=" + l.Binary}, ClearText: true,
		Lease: 4 * time.Second, Settings: []localcluster.Setting{{Key: "tlog_max_size", Value: strconv.Itoa(4 << 20)}}})
	if err != nil {
		return nil, err
	}
	master, err := harness.Up(ctx, c)
	return &nodes{c, master, slices.DeleteFunc(c.Names(), func(name string) bool { return name == master })}, err
}

func (n *nodes) url(path string) string {
	return fmt.Sprintf("http://127.0.0.1:%d%s", n.Config().Node(n.master).AdminPort, path)
}

func (n *nodes) victim() string { return n.followers[len(n.followers)-1] }

// fillDisk writes a file to the disk that only the node's process sees.
func (n *nodes) fillDisk() error {
	status, err := n.Brief(context.Background(), n.victim())
	if err != nil {
		return err
	}
	home := filepath.Join("/proc", strconv.Itoa(n.PID(n.victim())), "root", n.Config().Node(n.victim()).Home)
	return os.WriteFile(filepath.Join(home, "filler"), make([]byte, max(status.Disk.FreeBytes, leftBytes)-leftBytes), 0o644)
}

// kill ends the node, and with it its disk.
func (n *nodes) kill() error { return n.Kill(n.victim()) }

// restart starts the node on a new disk.
func (n *nodes) restart() error { return n.Start(n.victim()) }

func (n *nodes) killFollowers() error { return errors.Join(n.Kill(n.followers[0]), n.kill()) }
