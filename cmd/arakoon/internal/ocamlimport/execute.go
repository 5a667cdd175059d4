package ocamlimport

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// transaction executes one update as the OCaml Arakoon does. That keeps an update's writes in a cache
// until its end, and lets ranges go past the cache. So, unlike in package kvstore,
//
//   - a DeletePrefix stays in effect when its sequence fails later;
//   - a user function that fails outside of a sequence keeps what it wrote;
//   - the ranges of a user function don't see what the update wrote.
//
// In both, DeletePrefix and AssertRange don't see the earlier writes of their sequence.
type transaction struct {
	state     *scratch
	functions command.Functions
	cache     map[string]command.Option
	wrote     bool // some update has changed keys, or may have
	nursery   bool // some update was for a nursery
}

// errFailed is the failure of an update that the node answers, and goes on.
var errFailed = errors.New("the update fails")

// execute returns errFailed, or an error that ends the import.
func (t *transaction) execute(u ocaml.Update) (err error) {
	t.cache = map[string]command.Option{}
	inSequence := false
	for step := range u.Steps() {
		inSequence = inSequence || step.Tag == ocaml.TagSequence || step.Tag == ocaml.TagSyncedSequence
		if err = t.step(&step, inSequence); err != nil {
			break
		}
	}
	if err == nil || !inSequence {
		for key, value := range t.cache { // in any order
			t.state.put(key, value)
			t.wrote = true
		}
	}
	return err
}

func (t *transaction) step(s *ocaml.Step, inSequence bool) error {
	switch key := string(s.Key); s.Tag {
	case ocaml.TagSet, ocaml.TagReplace:
		t.cache[key] = s.Value
	case ocaml.TagDelete:
		return failUnless(t.Delete(key))
	case ocaml.TagTestAndSet:
		if t.find(key).Equal(s.Expected) {
			t.cache[key] = s.Value
		}
	case ocaml.TagDeletePrefix:
		t.state.deletePrefix(key)
		t.wrote = true
	case ocaml.TagAssert:
		return failUnless(t.find(key).Equal(s.Expected))
	case ocaml.TagAssertExists:
		return failUnless(t.find(key).Some)
	case ocaml.TagAssertRange:
		return failUnless(t.hasExactly(key, s.Keys()))
	case ocaml.TagUserFunction:
		return t.callFunction(key, s.Value, inSequence)
	case ocaml.TagAdminSet, ocaml.TagSetInterval, ocaml.TagSetRouting, ocaml.TagSetRoutingDelta:
		t.nursery = true // an interval limits what a master accepts, never what is executed
	case ocaml.TagSequence, ocaml.TagSyncedSequence, ocaml.TagMasterSet, ocaml.TagNop:
	}
	return nil
}

func failUnless(holds bool) error {
	if holds {
		return nil
	}
	return errFailed
}

func (t *transaction) hasExactly(prefix string, keys []string) bool {
	for key := range t.state.ascend(prefix) {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		if len(keys) == 0 || keys[0] != key {
			return false
		}
		keys = keys[1:]
	}
	return len(keys) == 0
}

// callFunction runs a user function. Within a sequence only a failed assertion is survived by the OCaml
// Arakoon, so any other failure there has no outcome to be imported.
func (t *transaction) callFunction(name string, arg command.Option, inSequence bool) error {
	function := t.functions[name]
	if function == nil {
		return fmt.Errorf("calls the user function %q, and this binary doesn't have it", name)
	}
	err := t.run(function, arg)
	var answer *command.Error
	if err != nil && inSequence && !(errors.As(err, &answer) && answer.Code == command.CodeAssertionFailed) {
		return fmt.Errorf("calls the user function %q in a sequence, where it fails (%v): that stops an OCaml node, "+
			"so either the cluster ended here, or the function differs from its original", name, err)
	}
	return failUnless(err == nil)
}

func (t *transaction) run(function command.Function, arg command.Option) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	_, err = function(t, arg)
	return err
}

// find returns the value that the update sees, which must not be changed.
func (t *transaction) find(key string) command.Option {
	if value, written := t.cache[key]; written {
		return value
	}
	return t.state.get(key)
}

// Get implements command.Tx.
func (t *transaction) Get(key string) command.Option {
	value := t.find(key)
	value.Bytes = bytes.Clone(value.Bytes)
	return value
}

// Set implements command.Tx.
func (t *transaction) Set(key string, value []byte) { t.cache[key] = command.Some(bytes.Clone(value)) }

// Delete implements command.Tx.
func (t *transaction) Delete(key string) bool {
	there := t.find(key).Some
	if there {
		t.cache[key] = command.None
	}
	return there
}

// Range implements command.Tx.
func (t *transaction) Range(first, last command.Bound, limit int) (entries []command.Entry) {
	for key, value := range t.state.ascend(first.Key) {
		if len(entries) == limit || !last.AdmitsAsUpper(key) {
			break
		}
		if first.AdmitsAsLower(key) {
			entries = append(entries, command.Entry{Key: key, Value: bytes.Clone(value)})
		}
	}
	return entries
}
