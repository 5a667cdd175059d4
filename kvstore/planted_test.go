//go:build planted

package kvstore

import (
	"os"

	"github.com/openvstorage/arakoon-go/core"
)

// ARAKOON_PLANT=name switches a planted bug on for the tests of this package.
func init() {
	if name := os.Getenv("ARAKOON_PLANT"); name != "" {
		if err := core.Plant(name); err != nil {
			panic(err)
		}
	}
}
