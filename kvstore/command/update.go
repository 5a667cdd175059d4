package command

// Update is a request that may change the state. It is one of Set, Delete, DeletePrefix, Confirm,
// TestAndSet, Replace, Assert, AssertExists, AssertRange, Sequence, UserFunction, Nop, RecordLoad,
// a UserChange or a FeatureUpdate, optionally wrapped in an UpdateAs.
type Update interface{ isUpdate() }

type (
	// Set stores Value under Key.
	Set struct {
		Key   string
		Value []byte
	}

	// Delete removes Key. If the key does not exist, it fails with CodeNotFound and the key as the
	// message.
	Delete struct{ Key string }

	// DeletePrefix removes all keys that start with Prefix, and returns their number in
	// Result.Count. An empty prefix matches all keys. Inside a sequence, it affects only keys that
	// the sequence has not written. See Sequence for details.
	DeletePrefix struct{ Prefix string }

	// Confirm is like Set, but writes nothing if Key already has exactly this value.
	Confirm struct {
		Key   string
		Value []byte
	}

	// TestAndSet stores Wanted if the current value of Key equals Expected. An Expected of None
	// matches a key that does not exist, and a Wanted of None deletes the key. The result always
	// holds the previous value, and a mismatch is not an error.
	TestAndSet struct {
		Key      string
		Expected Option
		Wanted   Option
	}

	// Replace stores Wanted and returns the previous value of Key. A Wanted of None deletes the
	// key, and succeeds even if the key does not exist.
	Replace struct {
		Key    string
		Wanted Option
	}

	// Assert checks that the value of Key equals Value, where None means that the key does not
	// exist. Otherwise it fails with CodeAssertionFailed and the key as the message. It is both an
	// Update and a Query.
	Assert struct {
		Key   string
		Value Option
	}

	// AssertExists checks that Key exists. Otherwise it fails with CodeAssertionFailed and the key
	// as the message. It is both an Update and a Query.
	AssertExists struct{ Key string }

	// AssertRange checks that the keys that start with Prefix are exactly Keys, in ascending order.
	// (The wire protocol transmits the list in reverse.) Otherwise it fails with
	// CodeAssertionFailed and a message that shows both lists. Inside a sequence, it checks the
	// keys that existed before the sequence. See Sequence for details.
	AssertRange struct {
		Prefix string
		Keys   []string
	}

	// Sequence executes its steps in order and atomically. If a step fails, the sequence returns
	// that step's result and changes nothing. A nested sequence is executed as part of the
	// outermost one. A successful sequence returns an empty result, regardless of the results of
	// its steps.
	//
	// Each step sees the effects of earlier steps, with one exception that reproduces the recorded
	// behaviour of the OCaml Arakoon: DeletePrefix and AssertRange see only the effects of earlier
	// DeletePrefix steps. For example, [Set x1, DeletePrefix x] keeps x1, and [Set x1, AssertRange
	// x [x1]] fails if x1 did not already exist.
	Sequence struct{ Updates []Update }

	// UserFunction calls a Function that is compiled into the server. If the function fails,
	// nothing is changed.
	UserFunction struct {
		Name string
		Arg  Option
	}

	// Nop changes nothing. Clients use it to check that the cluster can commit updates.
	Nop struct{}
)

func (Set) isUpdate()          {}
func (Delete) isUpdate()       {}
func (DeletePrefix) isUpdate() {}
func (Confirm) isUpdate()      {}
func (TestAndSet) isUpdate()   {}
func (Replace) isUpdate()      {}
func (Assert) isUpdate()       {}
func (AssertExists) isUpdate() {}
func (AssertRange) isUpdate()  {}
func (Sequence) isUpdate()     {}
func (UserFunction) isUpdate() {}
func (Nop) isUpdate()          {}
