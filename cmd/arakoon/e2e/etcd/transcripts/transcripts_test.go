// Package transcripts replays sessions of etcdctl, which must be on the PATH, against the store under test.
// In each file the lines that begin with "$ " are given to one shell, and the others are what it must print.
package transcripts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/etcd/target"
)

// prelude lets a transcript wait for a program in the background: "lines N FILE" returns when the file has so many.
const prelude = `lines() { until [ "$(cat "$2" 2>/dev/null | wc -l)" -ge "$1" ]; do sleep 0.05; done; }` + "\n"

func TestTranscripts(t *testing.T) {
	files, _ := filepath.Glob("*.txt")
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got := replay(t, string(want)); got != string(want) {
				t.Errorf("the session went otherwise than %s says:\n%s", file, got)
			}
		})
	}
}

func replay(t *testing.T, transcript string) string {
	script := prelude
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += fmt.Sprintf("cat <<'LINE'\n%sLINE\n%s", line, command)
		}
	}
	endpoints := target.Fresh(t, len(target.Endpoints()))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", script)
	shell.Dir, shell.WaitDelay = t.TempDir(), time.Second
	shell.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+strings.Join(endpoints, ","))
	out, _ := shell.CombinedOutput() // what went wrong shows in it
	return string(out)
}
