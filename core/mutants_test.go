//go:build mutants

package core

import "os"

// In a build with the injected bugs (see .ci/mutants), ARAKOON_INJECT=name activates one
// of them for the tests of this package.
func init() {
	if name := os.Getenv("ARAKOON_INJECT"); name != "" {
		if err := Inject(name); err != nil {
			panic(err)
		}
	}
}
