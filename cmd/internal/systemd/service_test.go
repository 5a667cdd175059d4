package systemd

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTemplateUnitHasTheLimitsAndSandboxOfTheDefaultUnit(t *testing.T) {
	specific := regexp.MustCompile(`(?m)^(#|Description=|StateDirectory|EnvironmentFile=|ExecStart=).*\n`)
	common := func(name string) string {
		text, err := os.ReadFile("../../../docs/deploy/" + name)
		require.NoError(t, err)
		return specific.ReplaceAllString(string(text), "")
	}
	require.Equal(t, common("arakoon.service"), common("arakoon@.service"))
}
