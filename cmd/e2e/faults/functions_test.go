//go:build e2e

package faults

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// TestUserFunctionsWorkAsDocumented builds the code in docs/guides/user-functions.md, adds one of its functions
// to a running cluster while clients call it, and runs the tests that the page shows.
func TestUserFunctionsWorkAsDocumented(t *testing.T) {
	parallelIfShort(t)
	module := followFunctionsPage(t)

	t.Run("rollout", func(t *testing.T) {
		testFunctionRollout(t, buildWithoutTransfer(t, module), filepath.Join(module, "arakoon"))
	})
	t.Run("example-tests", func(t *testing.T) {
		for _, tool := range []string{"vet", "test"} {
			// The go command reports failed tests on standard output, which the error omits.
			_, err := harness.Output(module, "sh", "-c", "go "+tool+" ./... >&2")
			require.NoError(t, err)
		}
	})
}

// testFunctionRollout replaces oldBinary, which lacks the function "transfer", with newBinary.
func testFunctionRollout(t *testing.T, oldBinary, newBinary string) {
	s := startScenario(t, localcluster.Options{Binary: oldBinary})
	s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 8, timeout: longTimeout})
	_, err := deposit.Call(waitContext(t), s.client, payment{To: "bank", Amount: 1 << 30})
	require.NoError(t, err)

	transferPayers := []*payer{
		{account: "direct", pay: callDirectly(transfer), mayBeRefused: true},
		{account: "sequence", pay: callInSequence(transfer), mayBeRefused: true},
	}
	payers := append([]*payer{{account: "deposit", pay: callDirectly(deposit)}}, transferPayers...)
	stopPayers := startPayers(t, s, payers)

	names := s.cluster.Names()
	first, last := names[0], names[len(names)-1]
	for _, name := range names {
		s.round(t, "add the function to "+name, func() {
			if name == last {
				s.requireRefusedBecauseOf(t, last, transferPayers)
			}
			s.restartWith(t, name, newBinary)
		})
	}
	s.round(t, "roll "+first+" back after it has missed calls of the function", func() {
		s.waitForPayments(t, payers)
		require.NoError(t, s.cluster.Stop(first))
		s.waitForPayments(t, payers)
		message, exit := s.startExpectingExit(t, first, oldBinary)
		require.Contains(t, message, `calls user function "transfer"`)
		require.Regexp(t, ` 51$`, exit.Error(), "wrong exit status")
		s.restartWith(t, first, newBinary)
	})

	stopPayers()
	s.finish(t)
	for _, p := range payers {
		p.requireBalance(t, s.client)
	}
}

// startPayers runs the payers until stop is called or the test ends. An error of a payer fails the
// test when it ends.
func startPayers(t *testing.T, s *scenario, payers []*payer) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var group errgroup.Group
	for _, p := range payers {
		group.Go(func() error { return p.run(ctx, s.failoverConfig()) })
	}
	t.Cleanup(func() { require.NoError(t, group.Wait()) })
	return func() {
		cancel()
		_ = group.Wait() // The cleanup function reports the error.
	}
}

// requireRefusedBecauseOf requires that the master refuses the payers' calls and names the only
// node that still lacks the function. None of their calls may have been executed so far.
func (s *scenario) requireRefusedBecauseOf(t *testing.T, node string, payers []*payer) {
	t.Helper()
	for _, p := range payers {
		s.waitFor(t, "a refusal that names "+node, func() error {
			// A master that lacks the function itself refuses calls with a different message.
			if master, _ := s.client.Admin().WhoMaster(waitContext(t)); master == node {
				if _, err := s.tryCommand(t, "master", "move", s.namesExcept(node)[0]); err != nil {
					return err
				}
			}
			return p.checkRefusalNames(node)
		})
	}
	for _, p := range payers {
		require.Zero(t, p.executed.Load(), "calls of payer %q were executed although %s lacks the function", p.account, node)
	}
}

// waitForPayments waits until 50 more calls of each payer have been executed.
func (s *scenario) waitForPayments(t *testing.T, payers []*payer) {
	t.Helper()
	for _, p := range payers {
		target := p.executed.Load() + 50
		s.waitFor(t, "calls of payer "+p.account, func() error {
			if executed := p.executed.Load(); executed < target {
				return fmt.Errorf("%d of %d calls executed, latest refusal: %v", executed, target, p.lastRefusal.Load())
			}
			return nil
		})
	}
}
