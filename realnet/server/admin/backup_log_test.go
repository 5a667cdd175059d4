package admin

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestLogBackup_WarnsOfDamageThatNeedsNoNewBackup(t *testing.T) {
	var out strings.Builder
	was := core.ArchiveStatus{State: core.ArchiveRunning}
	is := was
	is.Counters.VerificationFailures++
	logBackup(slog.New(slog.NewTextHandler(&out, nil)), "a", &was, &is)
	require.Contains(t, out.String(), "arakoon backup verify")
}
