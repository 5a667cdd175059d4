package kvstore

import (
	"cmp"
	"errors"
	"maps"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// RestoreFunction names the call whose argument is an encoded mvcc.Part. It needs the role admin on all
// keys, and enables the feature revisions. The store executes it itself. It travels as a call of a user
// function since not every build of this version has it: so a master refuses it while a node lacks it, and
// such a node stops where it would otherwise go on with another state.
const RestoreFunction = "arakoon.restore"

// WithRestore returns the user functions and RestoreFunction, for a node to admit and announce.
func WithRestore(functions command.Functions) command.Functions {
	all := command.Functions{}
	maps.Copy(all, functions)
	all[RestoreFunction] = func(command.Tx, command.Option) (command.Option, error) {
		return command.None, errors.New("it can't be a step of a sequence")
	}
	return all
}

func (s *Store) restore(caller string, part []byte) outcome {
	if o := s.executeFeatureUpdate(caller, command.EnableFeature{Name: command.FeatureRevisions}); o.Code != command.CodeOK {
		return o
	}
	space := s.revised.use(s.txn.mutable.base)
	r := mvcc.Restore(space, part)
	if r.Refusal == mvcc.ErrUnreadable {
		space.succeeded(cmp.Or(space.Err(), r.Err()))
	}
	if r.Refusal != 0 {
		return policyOutcome(command.Errorf(command.CodeBadInput, "%v", r.Refusal))
	}
	return outcome{}
}
