package command

// These limits apply to a single update, and are checked before the update is added to the log.
// Decode independently limits the size, the nesting depth and the number of steps.
const (
	// MaxValueBytes is the exclusive upper limit on the size of the value that a Set, Confirm,
	// TestAndSet or Replace stores. As in the OCaml Arakoon, the limit is not checked inside
	// sequences.
	MaxValueBytes = 8 << 20
	// MaxUpdateBytes is the maximum size of an update as measured by Size, and the maximum length
	// of its encoding, excluding any UpdateAs wrapper. There is no separate limit on keys.
	MaxUpdateBytes = 32 << 20
	// MaxDepth is the maximum nesting depth of sequences. A sequence that contains no other
	// sequence has depth 1.
	MaxDepth = 64
	// MaxSteps is the maximum number of steps in one update, counting nested sequences and the keys
	// of range assertions. It bounds how long one update can delay all others. Decode accepts
	// larger updates (see loggedSteps).
	MaxSteps = 1 << 16
)

// These constants limit the work done by the user functions of one update. Every node must enforce
// them identically during execution, so they can change only with the cluster version.
const (
	// MaxCallBytes is the total number of bytes that the user functions of one update may read and
	// write. It counts the keys, values and range bounds that pass through Tx, and the functions'
	// results or error messages.
	MaxCallBytes = 32 << 20
	// CallAccessBytes is an additional charge for each Tx method call and for each entry that Range
	// returns. It limits the number of small accesses, during which all other updates are blocked.
	CallAccessBytes = 128
)

// Size returns the size of u in the OCaml Arakoon's encoding, to which the 32 MiB limit applies.
// That encoding uses a four-byte tag, four bytes before every string and list, and one byte before
// every option. The user name in an UpdateAs is not counted.
func Size(u Update) int {
	const tag, length = 4, 4
	switch u := u.(type) {
	case Set:
		return tag + length + len(u.Key) + length + len(u.Value)
	case Confirm:
		return tag + length + len(u.Key) + length + len(u.Value)
	case Delete:
		return tag + length + len(u.Key)
	case DeletePrefix:
		return tag + length + len(u.Prefix)
	case TestAndSet:
		return tag + length + len(u.Key) + optionSize(u.Expected) + optionSize(u.Wanted)
	case Replace:
		return tag + length + len(u.Key) + optionSize(u.Wanted)
	case Assert:
		return tag + length + len(u.Key) + optionSize(u.Value)
	case AssertExists:
		return tag + length + len(u.Key)
	case AssertRange:
		size := tag + length + len(u.Prefix) + 4 + length
		for _, k := range u.Keys {
			size += length + len(k)
		}
		return size
	case Sequence:
		size := tag + length
		for _, step := range u.Updates {
			size += Size(step)
		}
		return size
	case UserFunction:
		return tag + length + len(u.Name) + optionSize(u.Arg)
	case Nop:
		return tag
	case UpdateAs:
		return Size(u.Update)
	case UserChange:
		return tag - 1 + len(appendUserChange(nil, u))
	case RecordLoad:
		return tag - 1 + len(appendRecordLoad(nil, u))
	case FeatureUpdate:
		return tag + featureUpdateBytes(u)
	default:
		panic("command: unknown update")
	}
}

func optionSize(o Option) int {
	if !o.Some {
		return 1
	}
	return 1 + 4 + len(o.Bytes)
}

// value returns the value that u would store, or nil if u does not directly store a value.
func value(u Update) []byte {
	switch u := u.(type) {
	case Set:
		return u.Value
	case Confirm:
		return u.Value
	case TestAndSet:
		return u.Wanted.Bytes
	case Replace:
		return u.Wanted.Bytes
	case UpdateAs:
		return value(u.Update)
	default:
		return nil
	}
}

// Limits holds the configurable limits on the size of an update.
type Limits struct {
	ValueBytes  int // exclusive limit on the size of a value, like MaxValueBytes
	UpdateBytes int // limit on the size of an update, at most MaxUpdateBytes
}

// DefaultLimits returns the limits of the OCaml Arakoon.
func DefaultLimits() Limits {
	return Limits{ValueBytes: MaxValueBytes, UpdateBytes: MaxUpdateBytes}
}

// Check returns an *Error if u exceeds a limit in l or MaxSteps, and nil otherwise. It does not
// check MaxDepth, which Decode enforces. For the size limits, the code and message match those of
// the OCaml Arakoon.
func (l Limits) Check(u Update) error {
	if n := len(value(u)); n >= l.ValueBytes {
		return &Error{Code: CodeUnknownFailure, Message: UnknownFailureText}
	}
	if n := Steps(u); n > MaxSteps {
		return TooManySteps(n)
	}
	if n := Size(u); n > l.UpdateBytes {
		_, bare := Caller(u)
		return Errorf(CodeBadInput, "update %s has size %d > %d", Describe(bare), n, l.UpdateBytes)
	}
	return nil
}

// TooManySteps returns the error for an update with at least n steps, where n exceeds MaxSteps.
func TooManySteps(n int) *Error {
	return Errorf(CodeBadInput, "the sequence has %d steps, but at most %d are allowed: split it into smaller sequences", n, MaxSteps)
}

// Steps returns the number of steps in u that count towards MaxSteps. It returns 0 for a simple
// update such as Set.
func Steps(u Update) int {
	switch u := u.(type) {
	case AssertRange:
		return len(u.Keys)
	case Sequence:
		n := len(u.Updates)
		for _, step := range u.Updates {
			n += Steps(step)
		}
		return n
	case UpdateAs:
		return Steps(u.Update)
	default:
		return 0
	}
}
