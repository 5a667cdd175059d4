//go:build !mutants

package cli

// injectBugs returns a usage error unless names is empty, because bugs can only be injected into a
// binary built with the mutants tag.
func injectBugs(names string) error {
	if names != "" {
		return usagef("this binary cannot inject bugs. Next: run make mutants and use bin/arakoon-sim-mutants")
	}
	return nil
}

func injectableBugs() []bug { return nil }
