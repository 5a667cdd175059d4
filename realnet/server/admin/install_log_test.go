package admin

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
)

func TestLogInstall_LogsEachTransferThatReceivesData(t *testing.T) {
	steps := []struct {
		status replica.InstallStatus
		want   string
	}{
		{replica.InstallStatus{Running: true}, ""},
		{replica.InstallStatus{Error: "no response"}, ""},
		{replica.InstallStatus{Error: "no response", Failures: 3}, `keeps failing" node=a reason="no response"`},
		{replica.InstallStatus{Error: "no response", Failures: 4}, ""},
		{replica.InstallStatus{Running: true, Entries: 1, TotalEntries: 9}, "receiving a snapshot"},
		{replica.InstallStatus{Running: true, Entries: 5, TotalEntries: 9}, ""},
		{replica.InstallStatus{Error: "the disk is full"}, `entries=5 of=9 reason="the disk is full"`},
		{replica.InstallStatus{Running: true, Entries: 4, TotalEntries: 9}, "receiving a snapshot"},
		{replica.InstallStatus{Done: 1}, "installed a snapshot"},
		{replica.InstallStatus{Done: 1}, ""},
	}
	var was replica.InstallStatus
	for i, step := range steps {
		var out strings.Builder
		logInstall(slog.New(slog.NewTextHandler(&out, nil)), "a", &was, &step.status)
		if step.want == "" {
			require.Empty(t, out.String(), "step %d", i)
		}
		require.Contains(t, out.String(), step.want, "step %d", i)
		was = step.status
	}
}

func TestLogChanges_ReportsADivergenceThatHasAlreadyEnded(t *testing.T) {
	var out strings.Builder
	log := slog.New(slog.NewTextHandler(&out, nil))
	rebuilt := &replica.Status{Diverged: 1}
	LogChanges(log, &replica.Status{}, rebuilt)
	LogChanges(log, rebuilt, rebuilt)
	require.Equal(t, 1, strings.Count(out.String(), "differs from that of the majority"))
}
