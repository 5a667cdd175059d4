package ocamlimport

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// transaction executes one update with the semantics of the OCaml Arakoon, which buffers the writes
// of an update in a cache and lets range operations bypass that cache. This differs from package
// kvstore in three ways:
//
//   - A DeletePrefix is not rolled back if its sequence fails later.
//   - A user function that fails outside a sequence keeps its writes.
//   - Range reads in a user function do not see the writes of the current update.
//
// In both implementations, DeletePrefix and AssertRange do not see earlier writes of the same
// sequence.
type transaction struct {
	state     orderedMap
	functions command.Functions
	cache     map[string]command.Option
	wrote     bool // set if an update may have modified keys
	nursery   bool // set if an update has modified the sharding (nursery) configuration
}

// errFailed reports an ordinary failure of an update, such as a failed assertion. The OCaml node
// would have returned it to the client and continued.
var errFailed = errors.New("update failed")

// execute applies one update. It returns errFailed if the update fails normally. Any other error
// aborts the import.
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
		for key, value := range t.cache { // iteration order does not matter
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
		// Updates to the sharding (nursery) configuration are skipped, and only cause a warning.
		// They restrict which requests a master accepts, but do not affect how updates are
		// executed.
		t.nursery = true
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

// callFunction runs a user function. Inside a sequence, any failure other than a failed assertion
// crashes an OCaml node. Such a failure has no defined result, so it aborts the import.
func (t *transaction) callFunction(name string, arg command.Option, inSequence bool) error {
	function := t.functions[name]
	if function == nil {
		return fmt.Errorf("user function %q is not linked into this binary", name)
	}
	err := t.run(function, arg)
	var commandErr *command.Error
	if err != nil && inSequence && !(errors.As(err, &commandErr) && commandErr.Code == command.CodeAssertionFailed) {
		return fmt.Errorf("user function %q failed in a sequence (%v), which would have crashed an OCaml node. "+
			"Either the old cluster stopped at this instance, or the function differs from the original", name, err)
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

// find returns the value of key as seen by the current update. The caller must not modify the
// result.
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
