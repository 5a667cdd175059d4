package kvstore

import (
	"errors"
	"maps"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// RestoreFunction is the name of the built-in function that restores part of the MVCC store. Its
// argument is an encoded mvcc.Part. It requires the admin role on all keys, and enables the feature
// "revisions".
//
// Release 0.1.0 restored backups with this function, so logs may contain such calls. Now its only
// use is to discard a restore that release 0.1.0 left unfinished (see mvcc.DiscardRestore).
//
// Not every binary of this protocol version supports restores. A restore is therefore logged as a
// user function call, so that the checks for missing functions apply. The master rejects the
// restore while any node lacks support. A node without support that finds one in the log stops
// instead of diverging.
const RestoreFunction = "arakoon.restore"

// WithRestore returns a copy of functions that also contains RestoreFunction, so that a node admits
// restore calls and announces its support for them to its peers.
func WithRestore(functions command.Functions) command.Functions {
	all := command.Functions{}
	maps.Copy(all, functions)
	all[RestoreFunction] = func(command.Tx, command.Option) (command.Option, error) {
		// This text must not change, because nodes compare hashes of their results.
		return command.None, errors.New("it can't be a step of a sequence")
	}
	return all
}

// admitRestore validates u if it is a call to RestoreFunction.
func admitRestore(u command.Update) error {
	call, isCall := u.(command.UserFunction)
	if !isCall || call.Name != RestoreFunction {
		return nil
	}
	if err := mvcc.CheckPart(call.Arg.Bytes); err != nil {
		return command.Errorf(command.CodeBadInput, "%v", err)
	}
	return nil
}

func (s *Store) restore(caller string, part []byte) outcome {
	if o := s.executeFeatureUpdate(caller, command.EnableFeature{Name: command.FeatureRevisions}); o.Code != command.CodeOK {
		return o
	}
	space := s.mvcc.use(s.txn.mutable.base)
	r := mvcc.Restore(space, part)
	space.stopIfFatal(&r)
	if r.Refusal != 0 {
		return policyOutcome(command.Errorf(command.CodeBadInput, "%v", r.Refusal))
	}
	return outcome{}
}
