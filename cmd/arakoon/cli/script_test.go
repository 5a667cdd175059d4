package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// shortScripts lists the transcripts that run under -short. The demo in dev.txt starts a cluster of
// three processes and kills its master.
var shortScripts = []string{"dev", "data", "sequence", "log", "recover"}

// TestScripts runs the transcripts in testdata/script. Each has its own directory with one.ini,
// which describes a single-node cluster that is not started. $ARAKOON_CONFIG names that file.
func TestScripts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join("testdata", "script")
	files, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	require.NoError(t, err)
	if testing.Short() {
		files = nil
		for _, name := range shortScripts {
			files = append(files, filepath.Join(dir, name+".txt"))
		}
	}
	testscript.Run(t, testscript.Params{
		Files: files,
		Setup: func(env *testscript.Env) error {
			ports, err := oneNode(t, env.WorkDir)
			if err != nil {
				return err
			}
			for name, value := range processEnv {
				env.Setenv(name, value)
			}
			env.Setenv("ARAKOON_CONFIG", filepath.Join(env.WorkDir, "one.ini"))
			env.Setenv("OCAML", ocamlFiles(t))
			env.Setenv("PORT", strconv.Itoa(ports[0]))
			env.Setenv("FREEPORT", strconv.Itoa(nettest.ReservePort(t))) // nothing listens on these two
			env.Setenv("FREEPORT2", strconv.Itoa(nettest.ReservePort(t)))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"exits": exits, "expires": expires, "quiet": quiet, "signal": signalAll, "flip": flip, "garble": garble,
		},
	})
}

// ocamlFiles is the directory with files of a node of the OCaml Arakoon.
func ocamlFiles(t *testing.T) string {
	dir, err := filepath.Abs("../../internal/ocaml/testdata")
	if err != nil {
		t.Error(err)
	}
	return dir
}

// oneNode writes one.ini in dir, a cluster of one node whose home is there too, and
// returns its ports for clients, peers and operators.
func oneNode(t *testing.T, dir string) ([]int, error) {
	ports := []int{nettest.ReservePort(t), nettest.ReservePort(t), nettest.ReservePort(t)}
	home := filepath.Join(dir, "home")
	if err := os.Mkdir(home, 0o755); err != nil {
		return nil, err
	}
	text := fmt.Sprintf("[global]\ncluster = n0\ncluster_id = one\nlease_period = %d\nquorum_rule = locality\n"+
		"tlog_max_size = 1048576\n"+ // a node reserves several log segments when it starts
		"[n0]\ndatacentre = west\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nadmin_port = %d\n"+
		"home = %s\nlog_level = debug\n",
		steadyLease, ports[0], ports[1], ports[2], home)
	return ports, os.WriteFile(filepath.Join(dir, "one.ini"), []byte(text), 0o644)
}

// exits implements "exits CODE COMMAND...", which runs the command and requires that exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	if code := exitCodeOf(ts, args[1:]); strconv.Itoa(code) != args[0] {
		ts.Fatalf("%v: exit code %d, want %s", args[1:], code, args[0])
	}
}

// expires implements "expires PATTERN COMMAND...". It adds a --timeout to the command (see growTimeout),
// and requires that the command reports an unavailable cluster with a message that matches the pattern.
func expires(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: expires PATTERN COMMAND...")
	}
	pattern, err := regexp.Compile(args[0])
	ts.Check(err)
	matches := false
	growTimeout(func(timeoutFlag string) bool {
		if code := exitCodeOf(ts, slices.Concat(args[1:], []string{timeoutFlag})); code != term.ExitUnavailable {
			ts.Fatalf("%v: exit code %d, want %d", args[1:], code, term.ExitUnavailable)
		}
		matches = pattern.MatchString(ts.ReadFile("stderr"))
		return matches
	})
	if !matches {
		ts.Fatalf("%v: no match for %#q in stderr", args[1:], pattern)
	}
}

// quiet implements "quiet", which requires that the last command printed nothing but progress reports
// to standard error.
func quiet(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: quiet")
	}
	if rest := progressLine.ReplaceAllString(ts.ReadFile("stderr"), ""); rest != "" {
		ts.Fatalf("unexpected output on standard error: %q", rest)
	}
}

func exitCodeOf(ts *testscript.TestScript, command []string) int {
	err := ts.Exec(command[0], command[1:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return term.ExitOK
}

// flip implements "flip FILE OFFSET", which changes one byte of a file.
func flip(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: flip FILE OFFSET")
	}
	offset, err := strconv.Atoi(args[1])
	ts.Check(err)
	path := ts.MkAbs(args[0])
	b, err := os.ReadFile(path)
	ts.Check(err)
	b[offset] ^= 0x10
	ts.Check(os.WriteFile(path, b, 0o600))
}

// garble implements "garble FILE", which changes a byte in every page of a store except the two
// meta pages.
func garble(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: garble FILE")
	}
	path := ts.MkAbs(args[0])
	b, err := os.ReadFile(path)
	ts.Check(err)
	const page = 4096
	for at := 2*page + 100; at < len(b); at += page {
		b[at] ^= 0x10
	}
	ts.Check(os.WriteFile(path, b, 0o600))
}

// signalAll implements "signalAll NAME", which sends a signal to every background process.
func signalAll(ts *testscript.TestScript, neg bool, args []string) {
	names := map[string]os.Signal{"TERM": syscall.SIGTERM, "INT": os.Interrupt, "USR1": syscall.SIGUSR1}
	if neg || len(args) != 1 || names[args[0]] == nil {
		ts.Fatalf("usage: signal TERM|INT|USR1")
	}
	for _, cmd := range ts.BackgroundCmds() {
		if err := cmd.Process.Signal(names[args[0]]); err != nil {
			ts.Fatalf("pid %d: %v", cmd.Process.Pid, err)
		}
	}
}
