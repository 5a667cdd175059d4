//go:build !mutants

package cli

// injectBugs refuses: this build has no planted bugs.
func injectBugs(names string) error {
	if names != "" {
		return usagef("this build has no planted bugs: use bin/arakoon-sim-mutants, which make mutants builds")
	}
	return nil
}

func injectableBugs() []bug { return nil }
