package whatif

import (
	"embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

//go:embed tour
var tourFiles embed.FS

// These are the scenarios of the two pages, in the order of their menus. Each page opens with its first one.
var (
	stories = []string{
		"start", "master-crashes", "master-cut-off", "disk-lost", "majority-destroyed",
		"one-copy", "unsynced-vote", "deposed-reader",
	}
	tour = []string{
		"election", "lost-disk", "paused-master", "power-loss", "healthy", "vote-before-sync",
		"election-one-short", "read-without-lease", "restart-commits", "test-and-set-blind", "no-catch-up",
	}
)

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

// A siteRun is a scenario or a seed.
type siteRun struct {
	replay.Recording
	text         string // the scenario file, or "" for a seed
	introduction string // the first comment of that file, or ""
}

// firstComment matches consecutive lines that contain only a comment.
var firstComment = regexp.MustCompile(`(?m)(^# .*\n)+`)

var errNoScenario = errors.New(`a scenario needs a first line such as "scenario my test", and at least one step`)

// loadSiteRun returns the run that an address names. name is a seed, the name of a scenario of the menus, or
// the text of a scenario.
func loadSiteRun(name string) (run siteRun, err error) {
	if seed, err := strconv.ParseUint(name, 10, 64); err == nil {
		return siteRun{Recording: replay.Recording{Seed: seed, Options: config.Swarm(seed), Random: true}}, nil
	}
	switch {
	case strings.Contains(name, "\n"):
		run.text = name
	case slices.Contains(tour, name) || slices.Contains(stories, name):
		text, err := tourFiles.ReadFile("tour/" + name + ".scenario")
		if err != nil {
			return run, err
		}
		run.text = string(text)
	default:
		return run, fmt.Errorf("%.80q is neither a seed nor a scenario. Select a scenario from the menu", name)
	}
	comment := strings.ReplaceAll("\n"+firstComment.FindString(run.text), "\n# ", " ")
	run.introduction = strings.TrimSpace(comment)
	run.Recording, err = replay.ParseRecording("scenario", run.text)
	if err == nil && (run.Scenario == "" || len(run.Steps) == 0) {
		err = errNoScenario
	}
	return run, err
}

func menuOf(names []string) ([]page.MenuItem, error) {
	var menu []page.MenuItem
	for _, name := range names {
		run, err := loadSiteRun(name)
		if err != nil {
			return nil, err
		}
		menu = append(menu, page.MenuItem{Run: name, Title: run.Scenario, Bug: run.Inject != ""})
	}
	return menu, nil
}
