//go:build mutants

package server

import (
	"os"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// A binary built with the "mutants" tag enables the injected bugs listed in the comma-separated
// ARAKOON_INJECT environment variable. This is used to verify that the end-to-end tests detect
// those bugs.
func init() {
	for _, name := range strings.FieldsFunc(os.Getenv("ARAKOON_INJECT"), func(r rune) bool { return r == ',' }) {
		if err := core.Inject(name); err != nil {
			panic(err)
		}
	}
}
