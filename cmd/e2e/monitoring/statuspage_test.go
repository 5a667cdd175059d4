//go:build e2e && linux

package monitoring

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// Limits of a screenshot for the documents.
const (
	maxImageHeight = 900 // pixels
	maxImageBytes  = 100_000
)

// window describes the browser window in which a page is rendered.
type window struct {
	width  int    // in CSS pixels
	scheme string // "light" or "dark"
}

func (w window) String() string { return fmt.Sprintf("%d-%s", w.width, w.scheme) }

var (
	wideLight   = window{1088, "light"}
	wideDark    = window{1088, "dark"}
	narrowLight = window{360, "light"}
	narrowDark  = window{360, "dark"}
)

// scene is a state of the cluster. Each scene builds on the one before.
type scene struct {
	name     string
	enter    func(t *testing.T, c *pageCluster) // nil if the state does not change
	path     string
	headline string            // a regular expression for the page's heading
	images   map[window]string // the names of the screenshots in docs/images
	events   string            // the name of the screenshot of the page's events, if any
}

var scenes = []scene{
	{
		name:     "healthy",
		path:     "/",
		headline: `^The cluster is healthy: arakoon_\d is master, and 3 of 3 voters can vote\.$`,
		images:   map[window]string{wideLight: "status-well.png"},
	},
	{
		name:     "keys",
		path:     "/keys",
		headline: `^$`,
	},
	{name: "hostile-folder", path: "/keys?prefix=html/", headline: `^$`},
	{name: "hostile-key", path: "/key?key=" + url.QueryEscape(hostileKey), headline: `^$`},
	{name: "long-key", path: "/key?key=" + longKey, headline: `^$`},
	{name: "binary-key", path: "/key?key=binary/%00%ff", headline: `^$`},
	{name: "top", path: "/top", headline: `^$`, images: map[window]string{wideLight: "status-top.png"}},
	{name: "internals", path: "/internals", headline: `^$`},
	{
		name:     "disk-full",
		enter:    fillFollowerDisk,
		path:     "/",
		headline: `^The disk of arakoon_\d is nearly full: \d+ MiB of 512 MiB are free\. Next: free space`,
		images:   map[window]string{wideLight: "status-disk.png"},
	},
	{
		name:     "node-down",
		enter:    func(t *testing.T, c *pageCluster) { require.NoError(t, c.Kill(c.victim)) },
		path:     "/",
		headline: `^arakoon_\d has been down or unreachable for ([5-9]|\d\d) s\. Next: start it`,
		images:   map[window]string{wideLight: "status-down.png", narrowDark: "status-phone.png"},
	},
	{
		name:     "new-disk",
		enter:    func(t *testing.T, c *pageCluster) { require.NoError(t, c.Start(c.victim)) },
		path:     "/",
		headline: `^arakoon_\d has no vote \(new disk\)\. Next: wait`,
		images:   map[window]string{wideDark: "status-vote.png"},
	},
	{
		name: "no-majority",
		enter: func(t *testing.T, c *pageCluster) {
			require.NoError(t, c.Kill(c.otherFollower))
			require.NoError(t, c.Kill(c.victim))
		},
		path:     "/",
		headline: `^There is no master: 1 of 3 voters can vote, and a majority is 2\. Next: bring back`,
		events:   "status-events.png",
	},
}

// TestStatusPage takes a cluster through a series of states, and checks that the heading of the
// master's page describes each of them. It then renders these pages in several windows. A page
// must fit the width of the window, and must not make the browser log anything, such as a
// violation of its Content-Security-Policy.
func TestStatusPage(t *testing.T) {
	harness.RequireTools(t, "chromium", "unshare", "mount")
	pages := capturePages(t)
	b := startBrowser(t)
	dir := t.ArtifactDir()

	for i, s := range scenes {
		t.Run(s.name, func(t *testing.T) {
			server := httptest.NewServer(pages[i])
			defer server.Close()
			for _, w := range []window{wideLight, wideDark, narrowLight, narrowDark} {
				t.Run(w.String(), func(t *testing.T) {
					size := b.open(t, server.URL, w)
					checkPage(t, b, dir, s.name, w, size)
					if name := s.images[w]; name != "" {
						height := min(cmp.Or(size.DetailsTop, size.ContentHeight), maxImageHeight)
						saveImage(t, dir, name, b.screenshot(t, 0, size.Width, height))
					}
					if s.events != "" && w == wideLight {
						saveImage(t, dir, s.events, b.screenshot(t, size.EventsTop, size.Width, min(size.ContentHeight-size.EventsTop, maxImageHeight)))
					}
				})
			}
		})
	}
}

// checkPage checks that the current page fits the window and has not made the browser log anything.
// With the flag -artifacts, it also saves a screenshot of the whole page in dir.
func checkPage(t *testing.T, b *browser, dir, name string, w window, size layout) {
	assert.Empty(t, b.log, "the browser's log")
	assert.LessOrEqual(t, size.Width, w.width, "width of the page")
	if flag.Lookup("test.artifacts").Value.String() == "true" {
		path := filepath.Join(dir, fmt.Sprintf("page-%s-%s.png", name, w))
		require.NoError(t, os.WriteFile(path, b.screenshot(t, 0, size.Width, size.Height), 0o644))
	}
}

// saveImage saves a screenshot for the documents.
func saveImage(t *testing.T, dir, name string, image []byte) {
	assert.LessOrEqual(t, len(image), maxImageBytes, "size of %s", name)
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), image, 0o644))
}

// capturePages returns the page of each scene. It stops the cluster afterwards, so that the
// browser does not compete with the nodes for CPU time.
func capturePages(t *testing.T) []*page {
	c := startPageCluster(t)
	storeAwkwardKeys(t, c)
	stopLoad := startLoad(t, c.Cluster, 600, 25)
	defer stopLoad()
	time.Sleep(harness.Duration(time.Minute, 3*time.Second)) // Collect data for the graphs.

	var pages []*page
	for _, s := range scenes {
		if s.enter != nil {
			s.enter(t, c)
		}
		address := fmt.Sprintf("http://127.0.0.1:%d%s", c.Config().Node(c.master).AdminPort, s.path)
		headline := regexp.MustCompile(s.headline)
		var p *page
		require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
			p = fetchPage(t, address)
			if !headline.MatchString(p.headline()) {
				return fmt.Errorf("the heading %q does not match %s", p.headline(), headline)
			}
			return nil
		}), "scene %s", s.name)
		t.Logf("%s: %s", s.name, p.headline())
		pages = append(pages, p)
	}
	require.NoError(t, c.Stop(c.master))
	return pages
}

// pageCluster is three nodes that each keep their data in a tmpfs, which disappears when the node
// exits.
type pageCluster struct {
	*localcluster.Cluster
	master        string // the first master, which serves the pages
	victim        string
	otherFollower string
}

// tmpfsWrapper is a script that runs a node with a tmpfs on its home, in a mount namespace of its
// own. Its arguments are "server --config DIR/FILE --node NAME", and the home is DIR/NAME.
const tmpfsWrapper = `#!/bin/sh
exec unshare --map-root-user --mount sh -c \
  'mount -t tmpfs -o size=%d,mode=700 none "${3%%/*}/$5" && exec "$ARAKOON_BINARY" "$@"' - "$@"
`

func startPageCluster(t *testing.T) *pageCluster {
	dir := harness.Dir(t)
	if _, err := harness.Output("", "unshare", "--map-root-user", "--mount", "mount", "-t", "tmpfs", "none", dir); err != nil {
		harness.Skip(t, "this test needs to mount a tmpfs in a user namespace: %v", err)
	}
	wrapper := filepath.Join(dir, "arakoon-on-tmpfs")
	require.NoError(t, os.WriteFile(wrapper, fmt.Appendf(nil, tmpfsWrapper, diskSize), 0o755))
	c, master := harness.StartCluster(t, localcluster.Options{
		Dir:      filepath.Join(dir, "ricky"), // The page shows this as the name of the cluster.
		Binary:   wrapper,
		Env:      []string{"ARAKOON_BINARY=" + harness.Binary(t)},
		Lease:    4 * time.Second,
		Settings: []localcluster.Setting{{Key: "tlog_max_size", Value: strconv.Itoa(4 << 20)}},
	})
	followers := slices.DeleteFunc(c.Names(), func(name string) bool { return name == master })
	return &pageCluster{Cluster: c, master: master, victim: followers[1], otherFollower: followers[0]}
}

const hostileKey = "html/<script>alert(1)</script>"

var longKey = "long/" + strings.Repeat("k", 300)

// storeAwkwardKeys stores keys and values that the page must escape or truncate.
func storeAwkwardKeys(t *testing.T, c *pageCluster) {
	writer := newClient(t, c.ClientConfig())
	ctx := t.Context()
	require.NoError(t, writer.Set(ctx, "binary/\x00\xff", []byte{0, 1, 2, 0xfe, '\n'}))
	require.NoError(t, writer.Set(ctx, hostileKey, []byte(`<img src="/nowhere">`)))
	require.NoError(t, writer.Set(ctx, "large", make([]byte, 1<<20)))
	require.NoError(t, writer.Set(ctx, longKey, bytes.Repeat([]byte("v"), 3000)))
}

// fillFollowerDisk leaves 28 MiB free on the victim's tmpfs, which it reaches through /proc.
func fillFollowerDisk(t *testing.T, c *pageCluster) {
	const free = 28 << 20
	status, err := c.Brief(t.Context(), c.victim)
	require.NoError(t, err)
	home := filepath.Join("/proc", strconv.Itoa(c.PID(c.victim)), "root", c.Config().Node(c.victim).Home)
	filler := make([]byte, max(status.Disk.FreeBytes, free)-free)
	require.NoError(t, os.WriteFile(filepath.Join(home, "filler"), filler, 0o644))
}
