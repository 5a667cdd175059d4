package docs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionIsANumber(t *testing.T) {
	require.Regexp(t, `^\d+\.\d+\.\d+`, Version())
}
