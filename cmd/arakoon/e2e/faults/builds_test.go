package faults

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The changes that make the build of the next version fit the sources.
func TestTheNextVersionCanBeMade(t *testing.T) {
	_, err := output("../../..", "go", "run", "./cmd/internal/mutate", "--patches", "cmd/arakoon/e2e/faults/next", "overlay")
	require.NoError(t, err, "go run ./cmd/internal/mutate --patches cmd/arakoon/e2e/faults/next overlay says what doesn't fit")
}
