package admin

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// Limit: Events on the status page
func TestEvents_TheLatestAreKeptWhateverTheLogLevel(t *testing.T) {
	var events Events
	var out strings.Builder
	log := events.Tee(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelError})))
	for i := range maxEvents + 5 {
		LogChanges(log, &replica.Status{Name: "n0"}, &replica.Status{Name: "n0", Master: fmt.Sprint("m", i),
			Wait: replica.Wait{Reason: replica.WaitLagging}})
	}
	require.Empty(t, out.String())
	list := events.list(true)
	require.Len(t, list, 100)
	require.Equal(t, "[master=m104 commit=0]", fmt.Sprint(list[0].Details))
	require.Equal(t, "[master=m5 commit=0]", fmt.Sprint(list[99].Details))
}

func TestIndex_ShowsTheDetailsOfEventsOnlyToCallersWithARole(t *testing.T) {
	var events Events
	log := events.Tee(slog.New(slog.DiscardHandler))
	logBackup(log, "n0", &core.ArchiveStatus{}, &core.ArchiveStatus{State: core.ArchiveFailing, Problem: "s3://<secret> is unreachable"})
	logMember(log.With("member", "n7"), nil, core.Member{Name: "n7"})
	s := adminOf(t)
	s.cfg.Events = &events

	public := string(s.renderIndex(false))
	require.Regexp(t, `(?s)a learner was added.*member: n7.*<li class="warning"><time>`, public)
	require.NotContains(t, public, "secret")
	require.Contains(t, string(s.renderIndex(true)), "reason: s3://&lt;secret&gt; is unreachable")
}
