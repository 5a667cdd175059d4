package client

import "github.com/openvstorage/arakoon-go/kvstore/command"

// Sequence is a transaction: a list of steps that [Client.Apply] executes atomically. If a step
// fails, none of the steps take effect, and Apply returns the error of the first step that failed.
//
// Each step observes the effects of earlier steps, with two exceptions: DeletePrefix and
// AssertRange operate on the keys that existed before the sequence started. Put these steps first
// to avoid surprises.
//
// The methods that add a step return the Sequence, so that calls can be chained:
//
//	s := client.NewSequence().DeletePrefix("tmp/").Assert(k, client.Some(old)).Set(k, new)
//	err := c.Apply(ctx, s)
//
// A Sequence must not be modified concurrently.
type Sequence struct{ steps []command.Update }

// NewSequence returns an empty [Sequence].
func NewSequence() *Sequence { return &Sequence{} }

func (s *Sequence) add(u command.Update) *Sequence {
	s.steps = append(s.steps, u)
	return s
}

func (s *Sequence) update() command.Update { return command.Sequence{Updates: s.steps} }

// Len returns the number of steps in s. A sequence added with [Sequence.Then] counts as one step.
func (s *Sequence) Len() int { return len(s.steps) }

// Set adds a step that sets the value of key.
func (s *Sequence) Set(key string, value []byte) *Sequence {
	return s.add(command.Set{Key: key, Value: value})
}

// Delete adds a step that removes key. The sequence fails with [ErrNotFound] if the key does not
// exist.
func (s *Sequence) Delete(key string) *Sequence { return s.add(command.Delete{Key: key}) }

// DeletePrefix adds a step that removes all keys that start with prefix and existed before the
// sequence started.
func (s *Sequence) DeletePrefix(prefix string) *Sequence {
	return s.add(command.DeletePrefix{Prefix: prefix})
}

// TestAndSet adds a step that sets key to wanted if its current value equals expected. A mismatch
// does not fail the sequence. Use [Sequence.Assert] to make the whole sequence conditional.
func (s *Sequence) TestAndSet(key string, expected, wanted Option) *Sequence {
	return s.add(command.TestAndSet{Key: key, Expected: expected, Wanted: wanted})
}

// Replace adds a step that sets key to wanted, or deletes the key if wanted is [None].
func (s *Sequence) Replace(key string, wanted Option) *Sequence {
	return s.add(command.Replace{Key: key, Wanted: wanted})
}

// Assert adds a step that checks that key has the given value, or that it does not exist if value
// is [None]. The sequence fails with [ErrAssertionFailed] otherwise.
func (s *Sequence) Assert(key string, value Option) *Sequence {
	return s.add(command.Assert{Key: key, Value: value})
}

// AssertExists adds a step that fails the sequence with [ErrAssertionFailed] if key does not exist.
func (s *Sequence) AssertExists(key string) *Sequence {
	return s.add(command.AssertExists{Key: key})
}

// AssertRange adds a step that checks that, before the sequence started, the keys under prefix were
// exactly the given keys. The keys must be listed in ascending order. The sequence fails with
// [ErrAssertionFailed] if they differ.
func (s *Sequence) AssertRange(prefix string, keys ...string) *Sequence {
	return s.add(command.AssertRange{Prefix: prefix, Keys: keys})
}

// UserFunction adds a step that calls the named user function on the server. The function's result
// is discarded.
func (s *Sequence) UserFunction(name string, arg Option) *Sequence {
	return s.add(command.UserFunction{Name: name, Arg: arg})
}

// Then adds the steps of t to s as a nested sequence.
func (s *Sequence) Then(t *Sequence) *Sequence { return s.add(t.update()) }
