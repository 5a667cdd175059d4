package whatif

import (
	"cmp"
	"errors"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
	"github.com/openvstorage/arakoon-go/sim/internal/story"
)

// aftermath is the number of lease periods for which a visit continues after its last step. It allows for an
// election, followed by the readmission of a node that has lost its disk.
const aftermath = 8

// VisitorPage returns the HTML page for visitors of the static site, which links to projectURL unless that is "".
func (s *Simulator) VisitorPage(projectURL string) ([]byte, error) {
	visit, err := s.visit("")
	if err != nil {
		return nil, err
	}
	menu, err := menuOf(stories)
	if err != nil {
		return nil, err
	}
	return page.RenderVisit(visit, menu, projectURL)
}

// visit runs the scenario of an address for the visitor's page. The faults do not end after the last step,
// because the visitor may add another one. The run continues after a failed check to show the harm.
func (s *Simulator) visit(fragment string) (*page.Visit, error) {
	a, err := parseAddress(fragment)
	if err != nil {
		return nil, err
	}
	if a.edited() {
		return nil, errors.New("the address has edits of the timeline. Open it with timeline.html")
	}
	run, err := loadSiteRun(cmp.Or(a.run, stories[0]))
	if err != nil {
		return nil, err
	}
	if run.Scenario == "" {
		return nil, errNoScenario
	}
	w, err := s.world(&run.Recording)
	if err != nil {
		return nil, err
	}
	w.Replay = true
	w.ContinueAfterFailure()
	script := w.Director.(*steps.Run)
	script.Aftermath = aftermath
	narrator := story.Watch(w)
	runUntilHealed(w)
	if err := checkLength(w); err != nil {
		return nil, err
	}

	visit := &page.Visit{Title: run.Scenario, Introduction: run.introduction, Bug: run.Inject, Scenario: run.text,
		Story: narrator.Story(), Warnings: []string{}}
	for _, problem := range script.Incomplete() {
		visit.Warnings = append(visit.Warnings, "Line "+problem+".")
	}
	if w.Done {
		visit.Warnings = append(visit.Warnings, "The run has ended early, because a node or a check could not continue.")
	}
	return visit, nil
}

// runUntilHealed runs w until its faults end.
func runUntilHealed(w *cluster.World) {
	for {
		end := w.End()
		w.RunUntil(end - 1)
		if !w.Director.Prolongs() || w.Now < end-1 {
			return
		}
		w.RunUntil(end)
	}
}
