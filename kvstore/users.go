package kvstore

import (
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Policy returns the users and their roles after the last update that was applied; nil if there
// are none. Any goroutine may ask. A store that lags, or is empty after a Reset, has the policy of
// its own instance, which may be open when the cluster no longer is.
func (s *Store) Policy() *auth.Policy { return s.policy.Load() }

// Policy returns the users and their roles after the view's instance; nil if there are none.
// Query and QueryWithin obey it, the other methods read whatever they are asked for.
func (v *View) Policy() *auth.Policy { return v.policy }

// executeAs executes an update if the policy allows it to the caller. The check is made here, in
// the order of the log, so no update gets past the revocation of its role.
func (s *Store) executeAs(caller string, u command.Update) outcome {
	policy := s.Policy()
	switch u := u.(type) {
	case command.UserChange:
		next, err := policy.Apply(caller, u)
		s.policy.Store(next)
		return policyOutcome(err)
	case command.FeatureUpdate:
		return s.executeFeatureUpdate(caller, u)
	case command.UserFunction:
		if u.Name == RestoreFunction {
			return s.restore(caller, u.Arg.Bytes)
		}
	default:
	}
	if err := policy.CheckUpdate(caller, u); err != nil {
		return policyOutcome(err)
	}
	return s.txn.run(u)
}

// policyOutcome is the outcome of an update that ends with an error of package auth, or nil.
func policyOutcome(err error) outcome {
	var failure *command.Error
	if !errors.As(err, &failure) {
		return outcome{}
	}
	return outcome{Result: command.Failed(failure.Code, failure.Message), textUnchained: true}
}
