package cli

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datacmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/devcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// steadyLease is the lease period, in seconds, of the clusters that need no failover. It is shorter
// than nettest.LeasePeriod, because every start of a node takes up to an eighth of it, and these
// tests start nodes more than a hundred times.
const steadyLease = 20

// processEnv is the environment that the tests add for the processes that they start. Without it,
// every command would run the garbage collector right after its start, and the race detector would
// sleep for a second at its end.
var processEnv = map[string]string{"GOGC": "400", "GORACE": "atexit_sleep_ms=0"}

// TestMain lets the tests run this binary as arakoon.
func TestMain(m *testing.M) {
	// The tests mostly wait for elections, so by default more of them run at once than there are CPUs.
	if err := flag.Set("test.parallel", "8"); err != nil {
		log.Fatal(err)
	}
	for name, value := range processEnv {
		if err := os.Setenv(name, value); err != nil {
			log.Fatal(err)
		}
	}
	raiseTimeLimits()
	testscript.Main(m, map[string]func(){"arakoon": mainWithLongTimeout, "curl-stand-in": curlStandIn})
}

// raiseTimeLimits raises the time limits that no flag controls and that no test expects to expire. The
// processes that the tests start call it too, because they run TestMain.
func raiseTimeLimits() {
	for _, limit := range []*time.Duration{
		&connect.PingTimeout, &datacmd.HintTimeout, &remote.DialTimeout, &serve.CrashLogTimeout,
		&devcmd.DemoAttemptTimeout, &devcmd.ProcessAllowance,
		&members.SurveyTimeout, &members.GraceAfterMaster, &localcluster.StatusTimeout,
	} {
		*limit = nettest.Timeout
	}
	devcmd.DemoTimeout = 5 * nettest.Timeout
}

func mainWithLongTimeout() {
	os.Args = append(os.Args[:1:1], withLongTimeout(os.Args[1:])...)
	Main(nil)
}

// withLongTimeout puts --timeout with nettest.Timeout before args, so that a --timeout in args still
// takes precedence. The legacy command line has no such flag, and the flag changes the behaviour of
// completions and of membership changes.
func withLongTimeout(args []string) []string {
	if len(args) == 0 || legacy.IsCommandLine(args) || args[0] == "__complete" || args[0] == "member" {
		return args
	}
	return slices.Concat([]string{fmt.Sprint("--timeout=", nettest.Timeout)}, args)
}

// growTimeout supports a command that must run into its --timeout, but must also make some progress
// before it does. No single value suits both a fast and a busy machine, so growTimeout calls try with
// ever longer timeouts, until try returns true or the timeout exceeds nettest.Timeout.
func growTimeout(try func(timeoutFlag string) bool) {
	timeout := 250 * time.Millisecond
	for timeout < nettest.Timeout && !try(fmt.Sprint("--timeout=", timeout)) {
		timeout *= 2
	}
}

// progressLine matches the lines that backups, loads and restores print when they take many seconds.
var progressLine = regexp.MustCompile(`(?m)^(` + strings.Join([]string{
	`(backing up \S+|verifying|reading \S+|checking the backup|restoring the full backup): \d.*`,
	`(replaying the log|searching for later revocations): instance .*`,
	`waiting for \S+ to prepare the backup`,
	`full backup on \S+: .* %`,
	`(checked|compared) \d+ keys`,
	`wrote \d+ of \d+ changes`,
}, "|") + `)\n`)

// shortCases returns all cases, or only the first n of them under -short.
func shortCases[T any](n int, cases ...T) []T {
	if testing.Short() {
		return cases[:n]
	}
	return cases
}

// delegateToOwnProcess lets a test that changes its working directory run in parallel with others.
// It runs the calling test in a new process, and returns true when that has passed. In the new process
// it returns false, and the caller goes on to perform the test.
func delegateToOwnProcess(t *testing.T) bool {
	const marker = "ARAKOON_TEST_IN_OWN_PROCESS"
	if os.Getenv(marker) != "" {
		return false
	}
	t.Parallel()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(self, "-test.v", "-test.run=^"+t.Name()+"$")
	for _, name := range []string{"test.short", "test.timeout", "test.gocoverdir"} {
		cmd.Args = append(cmd.Args, fmt.Sprintf("-%s=%s", name, flag.Lookup(name).Value))
	}
	cmd.Env = append(os.Environ(), marker+"=1")
	cmd.SysProcAttr = localcluster.ChildAttributes()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+t.Name())
	return true
}
