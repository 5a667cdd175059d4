package scenario

import (
	"embed"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

//go:embed files/*.scenario
var files embed.FS

// fileScenarios returns the scenarios in the directory files.
func fileScenarios() []Scenario {
	return []Scenario{
		fromFile("forced", "forced-ignored"),
		fromFile("new-members", ""),
		fromFile("preferred", "preferred-thrashes"),
		fromFile("stopped-reader", "clock-before-view"),
		fromFile("successor-crashes", ""),
		fromFile("suspended-master", "read-unconfirmed"),
		fromFile("sync-stall", "heartbeat-waits"),
		fromFile("uneven-leases", "grant-own-period"),
		fromFile("witness", "witness-stands"),
	}
}

// fromFile loads an embedded scenario that must detect the given bug, unless bug is "". It panics if the file
// is invalid.
func fromFile(name, bug string) Scenario {
	path := "files/" + name + ".scenario"
	text, err := files.ReadFile(path)
	if err != nil {
		panic(err)
	}
	rec, err := replay.ParseRecording(path, string(text))
	if err != nil {
		panic(err)
	}
	return Scenario{Name: name, About: rec.Scenario, Bug: bug, file: &rec}
}

// runFile is the part of Run for a scenario that was loaded from a file.
func (sc Scenario) runFile(trace func(*cluster.World)) Result {
	w := sc.file.World()
	if trace != nil {
		trace(w)
	}
	r := w.Run()
	problem := strings.Join(sc.file.Unapplied(&r), "\n")
	if r.Failure != nil {
		problem = r.Failure.String()
	}
	met := 0
	for k, outcome := range steps.Of(&r).Outcomes {
		if sc.file.Steps[k].IsExpectation() && outcome.Unapplied == "" {
			met++
		}
	}
	metrics := fmt.Sprintf("expectations=%d elections=%d updates=%d", met, r.Stats.Elections, r.Stats.Updates)
	return Result{Name: sc.Name, Bug: sc.Bug, Problem: problem, Metrics: metrics}
}
