//go:build mutants

package cli

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// injectBugs enables the bugs in the comma-separated list names and disables all others.
func injectBugs(names string) error {
	core.ClearInjectedBugs()
	for _, name := range strings.Split(names, ",") {
		if name == "" {
			continue
		}
		if err := core.Inject(name); err != nil {
			return usagef("%v", err)
		}
	}
	return nil
}

// injectableBugs returns all bugs that can be injected, grouped by area.
func injectableBugs() []bug {
	var all []bug
	for _, b := range core.InjectableBugs() {
		all = append(all, bug(b))
	}
	return all
}
