package term

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfirm_RequiresTheNameOrYes(t *testing.T) {
	for _, c := range []struct {
		yes   bool
		typed string
		ok    bool
	}{{false, "west\n", true}, {false, " west", true}, {false, "yes\n", false}, {false, "", false}, {true, "", true}} {
		var asked bytes.Buffer
		a := &App{Stdin: strings.NewReader(c.typed), Stderr: &asked}
		err := a.Confirm(c.yes, "west", "Everything will change.")
		require.Equal(t, c.ok, err == nil, "%q: %v", c.typed, err)
		require.Equal(t, !c.yes, strings.Contains(asked.String(), "Everything will change.\nType west to continue: "))
	}
}
