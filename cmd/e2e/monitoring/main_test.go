//go:build e2e && linux

// Package monitoring tests the alert rules, the dashboard and the status page against real nodes.
//
// TestAlertRules runs Prometheus with the files in docs/deploy, in which it shortens only the
// durations. It needs root, loop devices, and the programs prometheus, promtool, mkfs.ext4,
// fsfreeze and fallocate. The flag -short does not change it. This command tests one rule:
//
//	make e2e SUITE=monitoring RUN=TestAlertRules/ArakoonDiskFull
//
// TestStatusPage renders the status page in a headless browser. It needs chromium, unshare, and
// user namespaces. TestUI uses that browser through "arakoon status --web", and also needs root and curl.
// Both write the screenshots for the documents to their artifact directories, which go test keeps
// only with the flag -artifacts. To update them, run the tests without -short, so that
// the graphs have a minute of data, and copy the files:
//
//	out=$(mktemp -d)
//	go test -tags e2e -run 'TestStatusPage|TestUI' -artifacts -outputdir $out ./cmd/e2e/monitoring
//	find $out -name 'status-*.png' -exec cp {} docs/images \;
//
// With -artifacts, the directory also has a screenshot of every complete page in every window.
//
// TestWhatIfServed and TestWhatIfSite use the same browser for the simulator's page, and need only chromium.
// The second one writes simulator.png for the README.
//
// TestSiteSearchFindsEmergencies searches the built documentation with Node.js, and needs no browser.
package monitoring

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
