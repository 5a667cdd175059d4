package whatif

import (
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

//go:embed tour
var tourFiles embed.FS

// tour lists the guided scenarios in the order of the menus. The site opens with the first one.
var tour = []string{
	"election", "lost-disk", "paused-master", "power-loss", "healthy",
	"vote-before-sync", "election-one-short", "read-without-lease", "restart-commits", "test-and-set-blind", "no-catch-up",
}

// These commands run a file that was saved on the static site.
const (
	siteCommand         = "bin/arakoon-sim run"
	siteCommandWithBugs = "bin/arakoon-sim-mutants run"
)

// ForSite returns the simulator of the static site.
func ForSite(commit string, inject func(bugs string) error) *Simulator {
	run := func(w *cluster.World) cluster.Result {
		w.Replay = true
		return w.Run()
	}
	return &Simulator{Name: "Arakoon simulator", Commit: commit, Command: siteCommand, Inject: inject, Run: run}
}

// A siteRun is a guided scenario or a seed.
type siteRun struct {
	replay.Recording
	captions []page.Caption
}

// captionComment matches a comment such as "# 1.5s: The master crashes.", which continues on indented lines.
var captionComment = regexp.MustCompile(`(?m)^# ([0-9.]+s): (.*(?:\n#   .*)*)`)

func loadSiteRun(name string) (siteRun, error) {
	if seed, err := strconv.ParseUint(name, 10, 64); err == nil {
		return siteRun{Recording: replay.Recording{Seed: seed, Options: config.Swarm(seed), Random: true}}, nil
	}
	if !slices.Contains(tour, name) {
		return siteRun{}, fmt.Errorf("%.80q is neither a seed nor a scenario. Select a scenario from the menu", name)
	}
	file := "tour/" + name + ".scenario"
	text, err := tourFiles.ReadFile(file)
	if err != nil {
		return siteRun{}, err
	}
	var run siteRun
	for _, match := range captionComment.FindAllStringSubmatch(string(text), -1) {
		at, err := time.ParseDuration(match[1])
		if err != nil {
			return siteRun{}, fmt.Errorf("%s: %w", file, err)
		}
		run.captions = append(run.captions, page.Caption{At: int64(at), Text: strings.ReplaceAll(match[2], "\n#  ", "")})
	}
	run.Recording, err = replay.ParseRecording(file, string(text))
	return run, err
}

func tourMenu() ([]page.MenuItem, error) {
	var menu []page.MenuItem
	for _, name := range tour {
		run, err := loadSiteRun(name)
		if err != nil {
			return nil, err
		}
		menu = append(menu, page.MenuItem{Run: name, Title: run.Scenario, Bug: run.Inject != ""})
	}
	return menu, nil
}
