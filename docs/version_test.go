package docs

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The version becomes part of file names and image tags, so its heading must not contain a date.
func TestVersionIsANumber(t *testing.T) {
	require.Regexp(t, `^\d+\.\d+\.\d+\S*$`, Version())
}

func TestInstallationGuideNamesTheFilesOfThisVersion(t *testing.T) {
	guide, err := os.ReadFile("getting-started/install.md")
	require.NoError(t, err)
	names := regexp.MustCompile(`arakoon[_:](\d+\.\d+\.\d+)`).FindAllStringSubmatch(string(guide), -1)
	require.NotEmpty(t, names)
	for _, name := range names {
		require.Equal(t, Version(), name[1], "the version in %s", name[0])
	}
}
