package advice

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A step that was reworded at its source would no longer be replaced.
func TestEveryStepThatIsReplacedForEtcdFlagsOccursInTheSource(t *testing.T) {
	var source strings.Builder
	concatenation := regexp.MustCompile(`"\s*\+\s*"`)
	for _, root := range []string{"..", "../../realnet", "../../cmd/internal"} {
		require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			skipped := strings.HasSuffix(path, "_test.go") || filepath.Base(path) == "etcdflags.go"
			if err != nil || skipped || filepath.Ext(path) != ".go" {
				return err
			}
			text, err := os.ReadFile(path)
			source.Write(concatenation.ReplaceAll(text, nil))
			return err
		}))
	}
	for _, step := range etcdFlagsSteps {
		for part := range strings.SplitSeq(step[0], "*") {
			assert.True(t, strings.Contains(source.String(), part), "no message contains %q", part)
		}
	}
}

func TestEveryStepIsReplacedByItsOwnEquivalentAndOnlyOnce(t *testing.T) {
	for _, step := range etcdFlagsSteps {
		want := strings.ReplaceAll(step[1], "$1", "m1")
		assert.Equal(t, want, ForEtcdFlags(strings.ReplaceAll(step[0], "*", "m1")))
		assert.Equal(t, want, ForEtcdFlags(want))
	}
	assert.NotContains(t, ForEtcdFlags(ReduceData), "max_data_bytes")
	assert.Empty(t, EtcdFlagsHint("m1 is not a member. Next: arakoon status"))
}
