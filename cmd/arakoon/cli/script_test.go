package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// TestMain lets scripts run this binary as arakoon.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"arakoon": func() { Main(nil) }, "curl-stand-in": curlStandIn})
}

// TestScripts runs the transcripts in testdata/script. Each has its own directory with one.ini,
// which describes a single-node cluster that is not started. $ARAKOON_CONFIG names that file.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: filepath.Join("testdata", "script"),
		Setup: func(env *testscript.Env) error {
			ports, err := oneNode(t, env.WorkDir)
			if err != nil {
				return err
			}
			// The race detector would let every process sleep for a second at its end.
			env.Setenv("GORACE", "atexit_sleep_ms=0")
			env.Setenv("ARAKOON_CONFIG", filepath.Join(env.WorkDir, "one.ini"))
			env.Setenv("OCAML", ocamlFiles(t))
			env.Setenv("PORT", strconv.Itoa(ports[0]))
			env.Setenv("FREEPORT", strconv.Itoa(nettest.ReservePort(t))) // nothing listens on these two
			env.Setenv("FREEPORT2", strconv.Itoa(nettest.ReservePort(t)))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){"exits": exits, "signal": signalAll, "flip": flip, "garble": garble},
	})
}

// ocamlFiles is the directory with files of a node of the OCaml Arakoon.
func ocamlFiles(t *testing.T) string {
	dir, err := filepath.Abs("../internal/ocaml/testdata")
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
	text := fmt.Sprintf("[global]\ncluster = n0\ncluster_id = one\nlease_period_ms = 3000\nquorum_rule = locality\n"+
		"[n0]\ndatacentre = west\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nadmin_port = %d\nhome = %s\nlog_level = debug\n",
		ports[0], ports[1], ports[2], home)
	return ports, os.WriteFile(filepath.Join(dir, "one.ini"), []byte(text), 0o644)
}

// exits implements "exits CODE COMMAND...", which runs the command and requires that exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	err := ts.Exec(args[1], args[2:]...)
	code := 0
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		code = exit.ExitCode()
	case err != nil:
		ts.Fatalf("%v: %v", args[1:], err)
	}
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("%v: exit code %d, want %s", args[1:], code, args[0])
	}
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
