package monitoring

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachRuleHasAProvocation(t *testing.T) {
	files, err := readShipped("../../../docs/deploy")
	require.NoError(t, err)
	require.NoError(t, files.compare(provocations))
	queries, err := files.queries()
	require.NoError(t, err)
	require.NotEmpty(t, queries)

	files.rules += "      - alert: ArakoonUntried\n"
	require.ErrorContains(t, files.compare(provocations), "ArakoonUntried has no provocation")
}

func TestOnlyDurationsAreShortened(t *testing.T) {
	require.Equal(t, "expr: rate(a[20s] offset 4s) > 15\nfor: 10s", shorten("expr: rate(a[15m] offset 1m) > 15\nfor: 1h"))
}
