package guard

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestWarnings_OneLinePerCauseAndMinute(t *testing.T) {
	logs := &nettest.LogBuffer{}
	w := NewWarnings(slog.New(slog.NewTextHandler(logs, nil)))
	now := time.Unix(0, 0)
	w.now = func() time.Time { return now }
	for i := range 6000 { // two minutes, 50 a second
		w.Warn("refused", "remote", fmt.Sprint("10.0.0.1:", i), "reason", errors.New(strings.Repeat("\x00", i)))
		now = now.Add(20 * time.Millisecond)
	}
	require.True(t, w.Warn("another cause"))
	require.True(t, w.Warn("refused"))
	lines := strings.Split(strings.TrimSpace(logs.String()), "\n")
	require.Len(t, lines, 4, "a line a minute of the one cause, and one of the other")
	require.NotContains(t, lines[0], "times=")
	require.Contains(t, lines[1], "times=3000")
	require.Contains(t, lines[3], "times=3000")
	require.Less(t, len(logs.String()), 8*maxValueBytes, "long values are cut")
}
