package oracle

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// Violation is what a check found.
type Violation struct {
	Check     string // its name
	Text      string
	Instances []core.Instance // that the text speaks of
}

func (v *Violation) String() string { return v.Check + " " + v.Text }

// Violated says what a check found.
func Violated(check, format string, args ...any) *Violation {
	v := &Violation{Check: check, Text: fmt.Sprintf(format, args...)}
	for _, a := range args {
		if i, ok := a.(core.Instance); ok {
			v.Instances = append(v.Instances, i)
		}
	}
	return v
}

// Earlier returns the first of two finds. A check that has found something still
// takes everything in: what comes later is judged by what is true by then.
func Earlier(first, next *Violation) *Violation {
	if first != nil {
		return first
	}
	return next
}
