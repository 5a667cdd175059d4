package kvstore

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Policy returns the users and their roles as of the last applied update, or nil if there have never been
// any. It is safe to call from any goroutine.
//
// A store that is lagging, or empty after a Reset, returns an outdated policy. That policy may
// allow unrestricted access even though the cluster now has users.
func (s *Store) Policy() *auth.Policy { return s.policy.Load() }

// Policy returns the users and their roles as of the view's instance, or nil like Store.Policy.
// Query, QueryWithin and QueryInMemory enforce the policy. The methods that read keys directly do
// not.
func (v *View) Policy() *auth.Policy { return v.policy }

// PolicyAfter returns the policy of a Store that had the given policy before it applied t. The policy
// depends on no key, so it can follow a log without a Store.
func PolicyAfter(policy *auth.Policy, t core.Transition) *auth.Policy {
	for _, encoded := range t.Updates {
		u, err := command.Decode(encoded)
		if err != nil || checkCredential(policy, u) != nil {
			continue
		}
		caller, u := command.Caller(u)
		if change, ok := u.(command.UserChange); ok {
			policy, _ = policy.Apply(caller, change) // a change that fails leaves the policy as it is
		}
	}
	return policy
}

// PolicyFingerprint returns a hash of the view's policy that is the same on all nodes, or 0 if
// the policy is nil. See lessor.Query.
func (v *View) PolicyFingerprint() uint64 { return v.fingerprints.of(v.policy) }

// fingerprintCache remembers the fingerprint of the most recently used policy. It is safe for
// concurrent use.
type fingerprintCache struct{ last atomic.Pointer[fingerprint] }

type fingerprint struct {
	policy *auth.Policy
	sum    uint64
}

func (c *fingerprintCache) of(policy *auth.Policy) uint64 {
	if policy == nil {
		return 0
	}
	f := c.last.Load()
	if f == nil || f.policy != policy {
		sum := sha256.Sum256(policy.Encode())
		f = &fingerprint{policy: policy, sum: binary.LittleEndian.Uint64(sum[:]) | 1}
		c.last.Store(f)
	}
	return f.sum
}

// checkCredential returns an error with CodeDenied if u names a certificate or a password that policy no
// longer accepts. The Go client recognizes a changed password by the end of the message.
func checkCredential(policy *auth.Policy, u command.Update) error {
	as, signed := u.(command.UpdateAs)
	switch {
	case signed && policy.Revokes(as.User, as.Certificate):
		return command.Errorf(command.CodeDenied, "the certificate of %s has been revoked", as.User)
	case as.Password != "" && as.Password != policy.PasswordHash(as.User).Fingerprint():
		return command.Errorf(command.CodeDenied, "the password of %s has changed since the login", as.User)
	default:
		return nil
	}
}

// executeAs executes u if the policy allows caller to do so. Authorization happens here, in log
// order, so that an update cannot take effect after the role that it needs has been revoked.
func (s *Store) executeAs(caller string, u command.Update) outcome {
	policy := s.Policy()
	switch u := u.(type) {
	case command.RevokeLeases:
		return s.revokeLeases(caller, u)
	case command.UserChange:
		next, err := policy.Apply(caller, u)
		s.policy.Store(next)
		return policyOutcome(err)
	case command.RecordLoad:
		return policyOutcome(s.recordLoad(caller, u))
	case command.FeatureUpdate:
		return s.executeFeatureUpdate(caller, u)
	default:
	}
	if err := policy.CheckUpdate(caller, u); err != nil {
		return policyOutcome(err)
	}
	return s.txn.run(u)
}

// policyOutcome converts err, which is nil or a *command.Error, to the outcome of an update. The
// message is left out of the hash that nodes compare, so its wording may differ between versions.
func policyOutcome(err error) outcome {
	var failure *command.Error
	if !errors.As(err, &failure) {
		return outcome{}
	}
	return outcome{Result: command.Failed(failure.Code, failure.Message), textUnchained: true}
}
