//go:build mutants

package realnet

import (
	"os"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// A binary built with the tag "mutants" takes the names of bugs from
// ARAKOON_INJECT, separated by commas, to show that the checks of real processes
// notice them.
func init() {
	for _, name := range strings.FieldsFunc(os.Getenv("ARAKOON_INJECT"), func(r rune) bool { return r == ',' }) {
		if err := core.Inject(name); err != nil {
			panic(err)
		}
	}
}
