package kvstore

import (
	"bytes"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Pending is the result of an update that returns a large value which has not been read yet.
// Reading is deferred because one batch can produce thousands of such values, too many to hold in
// memory at once.
//
// A Pending pins its value, in memory or in the store file, until Release is called. Release must
// be called exactly once.
type Pending struct {
	value tree.Value
	// base is a reference to the checkpoint that holds the value, which keeps its pages from being
	// reused. It is nil if the value is in memory.
	base        *base
	failedReads *atomic.Uint64 // counter of failed reads, shared with the Store
}

// maxCopiedValue is the size, in bytes, of the largest value that is copied into a result
// immediately. Larger values are returned as a *Pending.
const maxCopiedValue = 4 << 10

// okResult is the result of most updates. It is converted to an interface once to avoid an
// allocation per update.
var okResult any = command.Result{}

// result converts the outcome of an update to the value that Apply returns.
func (s *Store) result(o *outcome) any {
	switch {
	case o.mvccResult != nil:
		return s.mvccApplyResult(o.mvccResult)
	case !o.some && o.Code == command.CodeOK && o.Count == 0 && o.Message == "":
		return okResult
	case !o.some:
		return o.Result
	case o.value.Len() <= rare.Limit(s.opts.Rare, rare.CopiedValue, maxCopiedValue):
		o.Option = command.Some(bytes.Clone(s.txn.mutable.read(&o.value)))
		return o.Result
	}
	p := &Pending{value: o.value, failedReads: &s.failedReads}
	if o.value.InFile() {
		p.base = s.txn.mutable.base
		p.base.retain() // cannot fail, because Apply holds a reference
	}
	return p
}

// Len returns the length of the value in bytes.
func (p *Pending) Len() int { return p.value.Len() }

// Memory returns the value if it is held in memory, or nil if it must be read from the store file.
func (p *Pending) Memory() []byte {
	if p.base != nil {
		return nil
	}
	b, _ := p.value.Read() // cannot fail, because the value is in memory
	return b
}

// Read reads the value and returns the complete result. If the read fails, the result has
// CodeUnknownFailure, although the update was executed.
func (p *Pending) Read() command.Result {
	value, err := p.value.Read()
	if err != nil {
		p.failedReads.Add(1)
		return command.Failed(command.CodeUnknownFailure, "the update was executed, but this node cannot read the previous value: "+err.Error())
	}
	return command.Result{Option: command.Some(value)}
}

// Release unpins the value.
func (p *Pending) Release() {
	if p.base != nil {
		p.base.release()
	}
}

// ResultOf converts a result returned by Apply to a command.Result. A *Pending is read and
// released. An mvcc.Result is reduced to a summary, with the revision in Count.
func ResultOf(result any) command.Result {
	if p, isPending := result.(*Pending); isPending {
		defer p.Release()
		return p.Read()
	}
	if r, isMVCC := result.(mvcc.Result); isMVCC {
		return summaryOf(&r)
	}
	return result.(command.Result)
}
