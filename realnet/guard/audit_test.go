package guard

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Limit: Audit log lines
func TestAudit_AFloodHidesNoOtherRequest(t *testing.T) {
	var log strings.Builder
	a, now := NewAudit(slog.New(slog.NewTextHandler(&log, nil))), time.Now()
	a.now = func() time.Time { return now }
	record := func(user string, outcome Outcome) {
		a.Record(AuditEntry{Action: "backup", User: user, Remote: &net.TCPAddr{}, Outcome: outcome})
	}
	for range deniedLines + 7 {
		record("eve", Denied)
	}
	require.Equal(t, deniedLines, strings.Count(log.String(), "\n"))
	for range auditLines + 1 {
		record("eve", Failed)
	}
	record("eve", Done)
	record("alice", Denied)
	require.Equal(t, deniedLines+auditLines+2, strings.Count(log.String(), "\n"))
	now = now.Add(time.Minute)
	record("eve", Denied)
	require.Contains(t, log.String(), "user=eve from=:0 outcome=denied left_out_before=7\n")
}
