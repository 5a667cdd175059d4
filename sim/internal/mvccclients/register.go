package mvccclients

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file lets Porcupine check a few keys of the etcd key space. Unlike the other checks of this package, that search
// uses neither the log nor the revisions in the responses.

// registers is the number of those keys.
const registers = 3

// searchSteps limits the search for a linearization of one key.
const searchSteps = 200_000

// A registerOp is a request on one key, together with the equivalent operation of package model.
type registerOp struct {
	model.Op
	request *cluster.Request
}

// useRegister reads, writes or conditionally replaces the value of a key through a random node.
func (c *client) useRegister() {
	if !c.enabled || c.w.Healed {
		return
	}
	// The keys sort after those of the writers. Each branch has its own, because it may inherit any value.
	key := fmt.Sprint("register/", c.truth.Number, "/", c.Below(registers))
	value := fmt.Appendf(nil, "%s.%d", c.Name, len(c.registers))
	span := mvcc.Span{Key: key}
	put := mvcc.Put{Key: key, Value: value}
	switch c.Below(4) {
	case 0:
		c.updateRegister(put, command.Set{Key: key, Value: value}, func(mvcc.Result) command.Option { return command.None })
	case 1:
		// The comparison is with the latest chosen value, which a concurrent update may replace.
		expected := valueOf(c.checker.Newest().Snapshot().Apply(mvcc.Range{Span: span}))
		compare := mvcc.Compare{Span: span, Field: mvcc.FieldValue, Value: expected.Bytes}
		if !expected.Some {
			compare = mvcc.Compare{Span: span, Field: mvcc.FieldVersion}
		}
		read := mvcc.Range{Span: span}
		txn := mvcc.Txn{If: []mvcc.Compare{compare}, Then: []mvcc.Request{read, put}, Else: []mvcc.Request{read}}
		c.updateRegister(txn, command.TestAndSet{Key: key, Expected: expected, Wanted: command.Some(value)},
			func(r mvcc.Result) command.Option { return valueOf(r.Results[0]) })
	default:
		c.readRegister(span)
	}
}

func valueOf(r mvcc.Result) command.Option {
	if len(r.Entries) == 0 {
		return command.None
	}
	return command.Some(r.Entries[0].Value)
}

// updateRegister sends a request that has the effect of the update u. resultOf translates its result.
func (c *client) updateRegister(request mvcc.Request, u command.Update, resultOf func(mvcc.Result) command.Option) {
	k := len(c.registers)
	c.update(request, func(r mvcc.Result) {
		if op := &c.registers[k]; r.Refusal == 0 {
			op.Unknown = false
			op.Return = c.w.Now
			op.Result.Option = resultOf(r)
		}
	})
	if c.pending != nil {
		c.registers = append(c.registers, registerOp{model.Op{Call: c.w.Now, Update: u, Unknown: true}, c.pending})
	}
}

func (c *client) readRegister(span mvcc.Span) {
	result := mvcc.Result{Refusal: mvcc.ErrUnreadable}
	r := &cluster.Request{Op: workload.Operation{Query: command.KeyCount{}}}
	r.Inspect = func(view *kvstore.View, _ core.Instance) {
		if space := view.MVCC(); space != nil {
			result = mvcc.Query(space, mvcc.Range{Span: span}, maxResponseBytes)
		}
	}
	c.send(r, func(*cluster.Request) {
		if result.Refusal == 0 && !c.w.Opts.MayReadStale() {
			op := model.Op{Call: r.Sent, Return: c.w.Now, Query: command.MultiGetOption{Keys: []string{span.Key}}}
			op.Response.Options = []command.Option{valueOf(result)}
			c.registers = append(c.registers, registerOp{op, r})
		}
	})
}

// Ended searches for a linearization of the operations on the registers.
func (c *Group) Ended() {
	var history []model.Op
	for _, op := range c.registers {
		// A refusal in one branch does not prevent the execution in another.
		op.Refused = op.request.Outcome == cluster.NothingHappened && len(c.w.Truths) == 1
		history = append(history, op.Op)
	}
	if history == nil {
		return
	}
	report := model.Check(history, searchSteps)
	c.w.Stats.CountSearch(report.Verdict)
	if report.Verdict == model.Violation {
		c.w.Report(oracle.Violated("linearizable", "the etcd key space: %v", report.Err()))
	}
}
