//go:build mutants

package scenario

import (
	"os"

	"github.com/openvstorage/arakoon-go/core"
)

// ARAKOON_INJECT=name enables an injected bug for the tests of this package.
func init() {
	if name := os.Getenv("ARAKOON_INJECT"); name != "" {
		if err := core.Inject(name); err != nil {
			panic(err)
		}
	}
}
