package kvstore

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Validate implements core.UpdateChecker. It checks that the update can be decoded, is within the
// limits, and calls only registered user functions. It also rejects unknown features, invalid
// MVCC requests, and MVCC requests that only the master may propose. The error is a
// *command.Error that can be sent to the client.
func (s *Store) Validate(update []byte) error {
	u, err := command.Decode(update)
	if err != nil {
		return command.Errorf(command.CodeUnknownFailure, "%v", err)
	}
	if err := s.opts.Functions.Check(u); err != nil {
		return err
	}
	_, bare := command.Caller(u)
	if f, ok := bare.(command.FeatureUpdate); ok {
		return cmp.Or(s.opts.Limits.Check(u), validateFeatureUpdate(f))
	}
	return s.opts.Limits.Check(u)
}

// Functions implements core.UpdateChecker. The names are in ascending order.
func (s *Store) Functions() []string { return s.functionNames }

// Grows implements core.UpdateChecker. It returns false for a malformed update, which Validate rejects.
func (s *Store) Grows(update []byte) bool {
	u, err := command.Decode(update)
	return err == nil && grows(u, nil)
}

// grows reports whether an update may add data to the store. Changes to users do not count, because
// their size is bounded and a full disk must not prevent revoking a role or a token.
//
// If live is not nil, only the growth of the live data in that view counts. Overwriting a value needs disk space
// even if the new value is not longer.
func grows(u command.Update, live *View) bool {
	switch u := u.(type) {
	case command.UserFunction:
		return true
	case command.Set:
		return live.lengthens(u.Key, u.Value)
	case command.Confirm:
		return live.lengthens(u.Key, u.Value)
	case command.TestAndSet:
		return u.Wanted.Some && live.lengthens(u.Key, u.Wanted.Bytes)
	case command.Replace:
		return u.Wanted.Some && live.lengthens(u.Key, u.Wanted.Bytes)
	case command.Sequence:
		return slices.ContainsFunc(u.Updates, func(step command.Update) bool { return grows(step, live) })
	case command.UpdateAs:
		return grows(u.Update, live)
	case command.MVCCUpdate:
		request, err := mvcc.Decode(u.Request)
		return err == nil && mvcc.Grows(request) && (live == nil || mvcc.Lengthens(live.MVCC(), request))
	default:
		return false
	}
}
