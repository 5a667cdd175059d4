package command

// Limits of one update. They are checked before an update enters the log; the
// decoder enforces the last three again, on its own.
const (
	// MaxValueBytes: the value of a Set or Confirm and the wanted value of a
	// TestAndSet or Replace must be shorter than this. Arakoon doesn't check it
	// inside sequences, and neither do we.
	MaxValueBytes = 8 << 20
	// MaxUpdateBytes is the largest update, by Size, and the largest encoding
	// without an UpdateAs. Keys have no limit of their own.
	MaxUpdateBytes = 32 << 20
	// MaxDepth is how deep sequences may be nested; one that holds no other has
	// depth 1.
	MaxDepth = 64
	// MaxSteps is how many updates one update may consist of, sequences and
	// keys of range assertions included: all other updates wait meanwhile. Logs may
	// hold more (loggedSteps).
	MaxSteps = 1 << 16
)

// The bound on the user functions of one update. It is checked while they run, by every node alike, so
// it can change only with the cluster's version.
const (
	// MaxCallBytes is how much the calls of one update may read and write together: the keys, values
	// and bounds that pass through Tx, and their results or the texts of their errors.
	MaxCallBytes = 32 << 20
	// CallAccessBytes is counted besides for each use of Tx, and for each entry of a range. It bounds
	// the number of small accesses, during which all other updates wait.
	CallAccessBytes = 128
)

// Size returns the bytes of the update in Arakoon's own encoding, which is what
// its limit of 32 MiB measures: a four-byte tag, four bytes before every string
// and list, one byte before every option. The caller's name doesn't count.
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

// value returns the value that the update itself carries into the store.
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

// Limits are what an operator may lower.
type Limits struct {
	ValueBytes  int // as MaxValueBytes
	UpdateBytes int // as MaxUpdateBytes, and no more than it
}

// DefaultLimits are Arakoon's.
func DefaultLimits() Limits {
	return Limits{ValueBytes: MaxValueBytes, UpdateBytes: MaxUpdateBytes}
}

// Check says why an update may not enter the log, with the code and text that
// Arakoon gives: *Error, or nil.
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

// TooManySteps is the refusal of an update that has so many steps, or more.
func TooManySteps(n int) *Error {
	return Errorf(CodeBadInput, "a sequence of %d steps, at most %d are allowed: send it in parts", n, MaxSteps)
}

// Steps counts as MaxSteps does: a single update has none.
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
