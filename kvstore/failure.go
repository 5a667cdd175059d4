package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// assert panics unless the given rule holds. A rule concerns only the program's own logic, so no input
// may be able to break it. In particular, a rule that Apply checks must not depend on the entry or on the
// stored data, because all nodes would stop together.
func assert(holds bool, rule string) {
	if !holds {
		panic("kvstore: invariant violated: " + rule)
	}
}

// catchPanic calls execute, which executes instance i, and converts a panic into a *core.BugError.
// The node still stops, but it logs the instance and, if it is the master, hands over first.
func catchPanic(i core.Instance, execute func()) (bug error) {
	defer func() {
		if p := recover(); p != nil {
			bug = &core.BugError{Instance: i, Err: fmt.Errorf("panic: %v", p), Stack: string(debug.Stack())}
		}
	}()
	execute()
	return nil
}

// failure returns an error if instance i could not be executed in the same way as on the other
// nodes, because a read failed, the code has a bug, or a user function is missing. panicked is the
// result of catchPanic. A read error takes precedence, because it may have caused the panic.
func (s *Store) failure(i core.Instance, panicked error) error {
	err := s.txn.mutable.err
	if s.mvcc != nil {
		err = cmp.Or(err, s.mvcc.Err()) // a panic skips endMVCCInstance, which transfers this error
	}
	switch missing := s.txn.calls.missing; {
	case errors.Is(err, mvcc.ErrInconsistent):
		return &core.BugError{Instance: i, Err: err}
	case err != nil:
		s.failedReads.Add(1)
		return s.base.p.Load().file.noteDamage(fmt.Errorf("kvstore: %s: cannot apply instance %d: %w", s.opts.Path, i, err))
	case panicked != nil:
		return panicked
	case missing != nil:
		missing.Instance = i
		return missing
	default:
		return nil
	}
}
