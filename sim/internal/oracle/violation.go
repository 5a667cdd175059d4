package oracle

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// Violation describes a failed check.
type Violation struct {
	Check     string // name of the check
	Text      string
	Instances []core.Instance // instances that Text mentions
}

func (v *Violation) String() string { return v.Check + " " + v.Text }

// Violated returns a Violation of the named check with a formatted message. Arguments of type
// core.Instance are also recorded in Instances.
func Violated(check, format string, args ...any) *Violation {
	v := &Violation{Check: check, Text: fmt.Sprintf(format, args...)}
	for _, a := range args {
		if i, ok := a.(core.Instance); ok {
			v.Instances = append(v.Instances, i)
		}
	}
	return v
}

// Earlier returns first if it is not nil, and next otherwise. It allows a check to keep updating
// its state after a violation, so that later events are still checked against accurate state.
func Earlier(first, next *Violation) *Violation {
	if first != nil {
		return first
	}
	return next
}
