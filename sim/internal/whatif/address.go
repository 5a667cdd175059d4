package whatif

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
)

// An address is the parsed fragment of the page's URL, such as "run=election&add=at 2s: kill n1 for 1s".
// Anybody can write one and send the link to a reader.
type address struct {
	run   string   // seed, name or text of a scenario, or "" for the default run
	add   []string // steps to append
	clear []string // IDs of the switches that are off
}

// maxEdits is the number of faults that an address may add, and also the number that it may clear.
const maxEdits = 100

// addable matches the steps that the page's buttons produce. An edit may contain nothing else, because
// options and workloads can make a single event arbitrarily expensive. Only the static site accepts the text of
// a scenario, because its page ends the simulator after a timeout.
var addable = regexp.MustCompile(`^at [0-9.]{1,12}s: (when there is a master: )?` +
	`(kill|partition|pause|(slow|damage|wipe) the disk of) (n[0-9]|the master)( for ([0-9]{1,3}m|1?[0-9])s)?$`)

func parseAddress(fragment string) (address, error) {
	values, err := url.ParseQuery(fragment)
	if err != nil {
		return address{}, fmt.Errorf("the address is malformed (%w). Check that the link is complete", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if name != "run" && name != "add" && name != "clear" {
			return address{}, fmt.Errorf("the address has the parameter %.80q, but only run, add and clear exist", name)
		}
		if len(values[name]) > maxEdits {
			return address{}, fmt.Errorf("the address has more than %d edits. Save the scenario and edit the file", maxEdits)
		}
	}
	for _, step := range values["add"] {
		if !addable.MatchString(step) {
			return address{}, fmt.Errorf(`the address adds %.80q instead of a fault such as "at 2s: kill n1 for 1s"`, step)
		}
	}
	return address{run: values.Get("run"), add: values["add"], clear: values["clear"]}, nil
}

func (a address) edited() bool { return len(a.add)+len(a.clear) > 0 }
