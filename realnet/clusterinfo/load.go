package clusterinfo

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Load describes a run of "arakoon load" that has not finished.
type Load struct {
	ID      string    `json:"id"`
	User    string    `json:"user,omitempty"`   // empty in a Health
	Source  string    `json:"source,omitempty"` // name of the input, empty in a Health
	Done    uint64    `json:"done"`             // number of entries that were loaded by the time Updated. More may have followed.
	Entries uint64    `json:"entries"`          // like Done, 0 in a Health
	Started time.Time `json:"started"`
	Updated time.Time `json:"updated"`
	// Stalled is true if the load has reported no progress for so long that it must have been
	// interrupted.
	Stalled bool `json:"stalled"`
}

// String returns one sentence for operators, without the final period.
func (l Load) String() string {
	name := "load " + l.ID
	if l.Source != "" {
		name += " of " + l.Source
	}
	if l.User != "" {
		name += " by " + l.User
	}
	state := "is running or was interrupted"
	if l.Stalled {
		state = "was interrupted"
	}
	progress := "some entries may have been written"
	if l.Entries > 0 {
		progress = fmt.Sprintf("at least %d of %d entries done, and more may have been written", l.Done, l.Entries)
	}
	return fmt.Sprintf("%s %s: started at %s, last report at %s, %s", name, state,
		l.Started.Format(time.RFC3339), l.Updated.Format(time.RFC3339), progress)
}

// Advice returns the operator's next step.
func (l Load) Advice() remedy.Step {
	step := remedy.Do("load the same input again, or keep the partial data with %s", remedy.Command("arakoon load --dismiss %s", l.ID))
	if !l.Stalled {
		return remedy.Do("if it is no longer running, %s", step)
	}
	return step
}
