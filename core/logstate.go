package core

// LogState is the part of the replicated state that belongs to the protocol. It depends only on the
// values in the log, and not on the meaning of any update. The zero value is the state before instance 1.
//
// A state machine does not interpret a LogState. It keeps the one from the last Transition, and saves it
// in every checkpoint and snapshot. If one of them omitted the fence, a node would execute an update
// that the other nodes skip.
type LogState struct {
	// Fence is the highest ballot of any barrier in the log so far.
	Fence Ballot
	// Setting is the encoded Setting that results from the control entries, or nil if none has changed
	// the setting. Its bytes must not be modified.
	Setting []byte
	// Clock is the time of the log.
	Clock LogClock
}

// Transition is the effect of one chosen value on a state machine. It is created by LogState.Next.
type Transition struct {
	Instance Instance
	// Value is the chosen value. A state machine may hash it or act on its kind, but must execute only
	// the updates in Updates.
	Value Value
	// Executes is true if Value is a batch that must be executed, even if the batch is empty. It is
	// false for a control entry, a malformed value and a fenced batch.
	Executes bool
	// Updates holds the updates to execute, as subslices of Value. It is nil unless Executes is true.
	Updates [][]byte
	// After is the LogState after Instance.
	After LogState
}

// Next returns the transition for the value v of instance i, given the state s after instance i-1. It
// accepts every possible value.
//
// A batch of forwarded updates is fenced, and is not executed, if it was proposed in a ballot below the
// fence. This rule lets a node forward an update again without the risk that it is executed twice. A value
// that only a minority has accepted can still be chosen after the barrier of a later master, because a
// third master may find it in a promise. Without the fence, the absence of an update before that barrier
// would therefore not prove that the update will never run.
func (s LogState) Next(i Instance, v Value) Transition {
	t := Transition{Instance: i, Value: v, After: s}
	t.After.Clock = s.Clock.After(v)
	if b, ok := v.Barrier(); ok && s.Fence.Less(b) {
		t.After.Fence = b
	}
	updates, err := v.Updates()
	if err != nil {
		return t
	}
	if v.ChangesSetting() {
		t.After.Setting = SettingAfter(s.Setting, i, v)
	}
	proposedIn, forwarded := v.ProposedIn()
	fenced := forwarded && proposedIn.Less(s.Fence)
	if v.IsBatch() && !fenced {
		t.Executes = true
		t.Updates = updates
	}
	return t
}

// ApplyValue applies the chosen value v of instance i to sm. See Applier.Apply for the results.
func ApplyValue(sm Applier, i Instance, v Value, wanted bool) ([]any, error) {
	return sm.Apply(sm.LogState().Next(i, v), wanted)
}
