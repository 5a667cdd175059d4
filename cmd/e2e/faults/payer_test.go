//go:build e2e

package faults

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// payment is the argument of the user functions in docs/guides/user-functions.md.
type payment struct {
	From, To string
	Amount   int
}

var (
	deposit  = function.Func[payment, int]{Name: "deposit"}
	transfer = function.Func[payment, int]{Name: "transfer"}
)

// payFunc makes a payment by calling a user function.
type payFunc func(context.Context, *client.Client, payment) error

func callDirectly(f function.Func[payment, int]) payFunc {
	return func(ctx context.Context, c *client.Client, p payment) error {
		_, err := f.Call(ctx, c, p)
		return err
	}
}

func callInSequence(f function.Func[payment, int]) payFunc {
	return func(ctx context.Context, c *client.Client, p payment) error {
		call := f.With(p)
		return c.Apply(ctx, client.NewSequence().Set("paid", nil).UserFunction(call.Name, call.Arg))
	}
}

// payer is a client that repeatedly pays 1 into its own account, so that the balance equals the
// number of its calls that were executed.
type payer struct {
	account string
	pay     payFunc
	// mayBeRefused is set if the payer calls a function that some nodes lack.
	mayBeRefused bool

	executed, refused, unknown atomic.Int64
	lastRefusal                atomic.Pointer[client.Error]
}

// run makes payments until ctx ends or a call fails unexpectedly.
func (p *payer) run(ctx context.Context, cfg client.Config) error {
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	for harness.Sleep(ctx, operationInterval) == nil {
		if err := p.payOnce(c); err != nil {
			return fmt.Errorf("payer %q: %w", p.account, err)
		}
	}
	return nil
}

func (p *payer) payOnce(c *client.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), longTimeout)
	defer cancel()
	var refusal *client.Error
	switch err := p.pay(ctx, c, payment{From: "bank", To: p.account, Amount: 1}); {
	case err == nil:
		p.executed.Add(1)
	case errors.Is(err, client.ErrOutcomeUnknown):
		p.unknown.Add(1)
	case p.mayBeRefused && errors.Is(err, client.ErrUserFunction) && errors.As(err, &refusal):
		p.refused.Add(1)
		p.lastRefusal.Store(refusal)
	default:
		return err
	}
	return nil
}

// checkRefusalNames returns an error unless the latest refusal names the node as its reason.
func (p *payer) checkRefusalNames(node string) error {
	last := p.lastRefusal.Load()
	if last == nil || !strings.Contains(last.Message, "node "+node+" does not have this function") {
		return fmt.Errorf("the latest refusal of payer %q does not name %s: %v", p.account, node, last)
	}
	return nil
}

// requireBalance requires that the account contains all acknowledged payments and no refused ones.
// The payer must have stopped.
func (p *payer) requireBalance(t *testing.T, c *client.Client) {
	t.Helper()
	value, err := c.Get(waitContext(t), "account/"+p.account)
	require.NoError(t, err)
	balance, err := strconv.ParseInt(string(value), 10, 64)
	require.NoError(t, err)
	executed := p.executed.Load()
	require.GreaterOrEqual(t, balance, executed, "acknowledged calls of payer %q were lost", p.account)
	require.LessOrEqual(t, balance, executed+p.unknown.Load(), "refused calls of payer %q were executed", p.account)
	t.Logf("payer %q: %d calls executed, %d refused", p.account, executed, p.refused.Load())
}
