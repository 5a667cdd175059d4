package pictures

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// scene is a state of the cluster, which follows from the one before.
type scene struct {
	name      string
	provoke   func(n *nodes) error // nil: nothing happens
	path      string
	firstLine string            // a regular expression
	pictures  map[window]string // files for the documents
}

var scenes = []scene{
	{"well", nil, "/", `^All is well: arakoon_\d is master, and 3 of 3 voters vote\.$`, map[window]string{wideLight: "status-well.png"}},
	{"keys", nil, "/keys", `^$`, nil},
	{"disk", (*nodes).fillDisk, "/", `^The disk of arakoon_\d is nearly full: \d+ MiB of 512 MiB are free\. Next: free space`,
		map[window]string{wideLight: "status-disk.png"}},
	{"down", (*nodes).kill, "/", `^arakoon_\d has been down or out of reach for ([5-9]|\d\d) s\. Next: start it`,
		map[window]string{wideLight: "status-down.png", narrowDark: "status-phone.png"}},
	{"vote", (*nodes).restart, "/", `^arakoon_\d has no vote \(new disk\)\. Next: wait`, map[window]string{wideDark: "status-vote.png"}},
	{"majority", (*nodes).killFollowers, "/", `^There is no master: 1 of 3 voters can vote, and a majority is 2\. Next: bring back`, nil},
}

// playScenes returns the page of each scene. The nodes have ended by then, so the browser has the processors.
func playScenes(ctx context.Context, l *harness.Lab, warmUp time.Duration) (pages []*page, err error) {
	n, err := startNodes(ctx, l)
	if err != nil {
		return nil, err
	}
	stop, err := startLoad(ctx, n.ClientConfig())
	if err != nil {
		return nil, err
	}
	defer stop()
	pause(ctx, warmUp)
	for _, s := range scenes {
		p, err := s.play(ctx, n)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		pages = append(pages, p)
	}
	return pages, n.Stop(n.master)
}

// play provokes the scene, and returns the first page that has the right first line.
func (s scene) play(ctx context.Context, n *nodes) (*page, error) {
	if s.provoke != nil {
		if err := s.provoke(n); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	for line := ""; ; pause(ctx, 200*time.Millisecond) {
		p, err := fetch(ctx, n.url(s.path))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("the first line is %q, not %s", line, s.firstLine), err)
		}
		if line = p.firstLine(); regexp.MustCompile(s.firstLine).MatchString(line) {
			fmt.Printf("%-9s %s\n", s.name, line)
			p.scene = s
			return p, nil
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
