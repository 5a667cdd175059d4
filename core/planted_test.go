//go:build planted

package core

import "os"

// In a build with the injected bugs (see .ci/mutants), ARAKOON_PLANT=name activates one
// of them for the tests of this package.
func init() {
	if name := os.Getenv("ARAKOON_PLANT"); name != "" {
		if err := Plant(name); err != nil {
			panic(err)
		}
	}
}
