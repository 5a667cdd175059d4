package nodelog

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// TestALogFileThatIsRemoved checks that later lines survive a rotation without a signal.
func TestALogFileThatIsRemoved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n0.log")
	f, err := openLogFile(path)
	require.NoError(t, err)
	defer f.close()
	for _, line := range []string{"before", "after"} {
		_, err = f.Write([]byte(line))
		require.NoError(t, err)
		log, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, line, string(log))
		require.NoError(t, os.Remove(path))
	}
}

// onConsole opens a log in Arakoon's form whose lines the test can read at once.
func onConsole(t *testing.T, n config.Node) (*Log, *bytes.Buffer) {
	var out bytes.Buffer
	n.LogSinks = []config.Sink{{Console: true}}
	l, err := Open(&n, Options{Stdout: &out, Arakoon: true})
	require.NoError(t, err)
	return l, &out
}

func TestLog_ComponentsHaveLevelsOfTheirOwn(t *testing.T) {
	l, out := onConsole(t, config.Node{LogLevel: slog.LevelInfo, LogLevels: map[string]slog.Level{"paxos": slog.LevelDebug, "server": slog.LevelError}})
	for _, component := range []string{"paxos", "server", "tlog_map"} {
		l.With(server.LogComponent, component).Debug("d", "of", component)
		l.With(server.LogComponent, component, "of", component).Info("two\nlines", "key", "a\nb")
	}
	const start = `\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \d{6} [+-]\d{4} - \S* - \d+/0000 - arakoon - `
	require.Regexp(t, "^"+start+`0 - debug - d of=paxos\n`+start+`1 - info - two; lines of=paxos key="a\\nb"\n`+start+`2 - info - two; lines of=tlog_map .*\n$`, out.String())
}

// Limit: Lines in the crash log
func TestCrashLog_HasTheLastLinesOfAllLevels(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n0")
	l, out := onConsole(t, config.Node{LogLevel: slog.LevelError, CrashLogs: []string{path}})
	for k := range crashLines + 1 {
		l.Debug(fmt.Sprint("line ", k))
	}
	require.NoError(t, l.WriteCrashLog())
	files, err := filepath.Glob(path + ".debug.[0-9]*")
	require.NoError(t, err)
	text, err := os.ReadFile(files[0])
	require.NoError(t, err)
	require.Regexp(t, `^\d+: main debug: line 1\n`, string(text))
	require.Equal(t, crashLines, strings.Count(string(text), "\n"))
	require.Empty(t, out.String())
}
