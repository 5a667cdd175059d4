//go:build !planted

package cli

// plantAll refuses: this build has no planted bugs.
func plantAll(names string) error {
	if names != "" {
		return usagef("this build has no planted bugs: use bin/arakoon-sim-planted, which make mutants builds")
	}
	return nil
}

func plantedBugs() []bug { return nil }
