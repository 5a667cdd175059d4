package faults

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The functions of the page, as their callers know them.
type payment struct {
	From, To string
	Amount   int
}

var (
	deposit  = function.Func[payment, int]{Name: "deposit"}
	transfer = function.Func[payment, int]{Name: "transfer"}
)

// payer is a client that calls a function again and again, and each time pays 1 into an account of
// its own. So the balance says how many of its calls were executed.
type payer struct {
	account string
	pay     func(context.Context, *client.Client, payment) error
	isNew   bool // its function is the one that is rolled in

	executed, refused, unknown atomic.Int64
	lastRefusal                atomic.Pointer[client.Error]
}

// newPayers returns a caller of the old function, and two of the new one: alone, and inside a sequence.
func newPayers() []*payer {
	alone := func(f function.Func[payment, int]) func(context.Context, *client.Client, payment) error {
		return func(ctx context.Context, c *client.Client, p payment) error {
			_, err := f.Call(ctx, c, p)
			return err
		}
	}
	inSequence := func(ctx context.Context, c *client.Client, p payment) error {
		call := transfer.With(p)
		return c.Apply(ctx, client.NewSequence().Set("paid", nil).UserFunction(call.Name, call.Arg))
	}
	return []*payer{{account: "old", pay: alone(deposit)}, {account: "alone", pay: alone(transfer), isNew: true},
		{account: "sequence", pay: inSequence, isNew: true}}
}

// run pays until ctx ends, or a call ends as none may.
func (p *payer) run(ctx context.Context, cfg client.Config) error {
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // idle
	for err == nil && sleep(ctx, pace) == nil {
		call, cancel := context.WithTimeout(context.Background(), patience)
		err = p.note(p.pay(call, c, payment{From: "bank", To: p.account, Amount: 1}))
		cancel()
	}
	return err
}

func (p *payer) note(err error) error {
	var refusal *client.Error
	switch {
	case err == nil:
		p.executed.Add(1)
	case errors.Is(err, client.ErrOutcomeUnknown):
		p.unknown.Add(1)
	case p.isNew && errors.Is(err, client.ErrUserFunction) && errors.As(err, &refusal):
		p.refused.Add(1)
		p.lastRefusal.Store(refusal)
	default:
		return fmt.Errorf("caller %q: %w", p.account, err)
	}
	return nil
}

// refusedFor returns nil if the newest refusal names a node.
func (p *payer) refusedFor(node string) error {
	if last := p.lastRefusal.Load(); last == nil || !strings.Contains(last.Message, "node "+node+" lacks it") {
		return fmt.Errorf("caller %q should be refused for %s, and heard last: %v", p.account, node, last)
	}
	return nil
}

// lost returns how many acknowledged payments the balance lacks. One that has too many is an error.
func (p *payer) lost(c *client.Client) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), roundLimit)
	defer cancel()
	value, err := c.Get(ctx, "account/"+p.account)
	if err != nil {
		return 0, err
	}
	balance, err := strconv.ParseInt(string(value), 10, 64)
	if most := p.executed.Load() + p.unknown.Load(); balance > most {
		err = fmt.Errorf("caller %q has a balance of %d after %d calls at most: one that was refused has been executed", p.account, balance, most)
	}
	return max(0, p.executed.Load()-balance), err
}
