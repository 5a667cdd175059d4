package kvstore

import (
	"bytes"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Pending is the result of an update whose large value hasn't been read yet. One batch may give
// thousands of these, too many to read at once. A Pending pins its value, in memory or in the
// file, until Release, which must be called exactly once.
type Pending struct {
	value       tree.Value
	base        *base          // retained to pin the value's pages; nil if the value is in memory
	failedReads *atomic.Uint64 // reads that met an error
}

// maxCopiedValue is the largest value of a result that is copied at once, in bytes.
const maxCopiedValue = 4 << 10

// okResult is boxed once, since most updates give it.
var okResult any = command.Result{}

// result is what Apply returns for an update.
func (s *Store) result(o *outcome) any {
	switch {
	case o.revised != nil:
		return s.revisedResult(o.revised)
	case !o.some && o.Code == command.CodeOK && o.Count == 0 && o.Message == "":
		return okResult
	case !o.some:
		return o.Result
	case o.value.Len() <= maxCopiedValue:
		o.Option = command.Some(bytes.Clone(s.txn.mutable.read(&o.value)))
		return o.Result
	}
	p := &Pending{value: o.value, failedReads: &s.failedReads}
	if o.value.InFile() {
		p.base = s.txn.mutable.base
		p.base.retain() // can't fail: Apply holds a reference
	}
	return p
}

// Len is the length of the value in bytes.
func (p *Pending) Len() int { return p.value.Len() }

// Memory returns the value if it is in memory, where the Pending keeps it; else nil.
func (p *Pending) Memory() []byte {
	if p.base != nil {
		return nil
	}
	b, _ := p.value.Read() // can't fail
	return b
}

// Read returns the result, complete. The update was executed, also if its value can't be
// read.
func (p *Pending) Read() command.Result {
	value, err := p.value.Read()
	if err != nil {
		p.failedReads.Add(1)
		return command.Failed(command.CodeUnknownFailure, "the update was executed, but this node can't read the value before it: "+err.Error())
	}
	return command.Result{Option: command.Some(value)}
}

// Release lets go of the value.
func (p *Pending) Release() {
	if p.base != nil {
		p.base.release()
	}
}

// ResultOf turns a result of Apply into a command.Result. It reads and releases a *Pending. Of a
// mvcc.Result it gives what the apply chain has, with the revision as Count.
func ResultOf(result any) command.Result {
	if p, isPending := result.(*Pending); isPending {
		defer p.Release()
		return p.Read()
	}
	if r, isRevised := result.(mvcc.Result); isRevised {
		return summaryOf(&r)
	}
	return result.(command.Result)
}
