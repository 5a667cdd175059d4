package cli

import (
	"fmt"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

const chartJob = "cluster chart-job --marker m --secret s "

func TestChartJob_AnInvalidOptionDoesNotBlockItsCorrection(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("history_age = banana\n", 0, 1, 2), 0)
	m.expectOnFirst(term.ExitOK, chartJob+"shrink --voters arakoon_0,arakoon_1,arakoon_2", "^$")
	m.expectOnFirst(term.ExitUsage, chartJob+"shrink --voters arakoon_0", "(?s)banana.*Troubleshooting")
}

func TestChartJob_TheJobOfAnEarlierUpgradeChangesNothing(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0, 1, 2), 0)
	m.expectOnFirst(term.ExitFailure, chartJob+"members --voters arakoon_0", "has 3 replicas and this job is for 1")
}

func TestChartJob_ShrinksOnlyToALiveMajority(t *testing.T) {
	t.Parallel()
	nodes := []int{1, 2}
	if testing.Short() {
		nodes = nodes[:1]
	}
	for _, down := range nodes {
		m := newMachines(t)
		name := fmt.Sprint("arakoon_", down)
		m.bootstrap(fileOf("", 0, 1, 2), 0, 1, 2)
		m.awaitOutput("m10", "arakoon member list", "3 of 3 vote")
		m.powerOff(machineOf(down))
		m.await("m10", "arakoon set colour red")
		m.awaitOutput("m10", "arakoon member list", "2 of 3 vote")
		m.expectOnFirst(term.ExitFailure, chartJob+"shrink --voters "+name, "removed no member")
		m.awaitOutput("m10", "arakoon "+chartJob+"shrink --voters arakoon_0", "1 of 1 vote")
	}
}
