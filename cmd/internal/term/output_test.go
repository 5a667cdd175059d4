package term

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShowQuotesValuesThatWouldBreakALine(t *testing.T) {
	a := &App{}
	for in, want := range map[string]string{
		"abc": "abc", "two words": "two words", "": `""`, "a\tb": `"a\tb"`, "a\nb": `"a\nb"`,
		"\xff": `"\xff"`, `"q"`: `"\"q\""`, "é": "é",
	} {
		require.Equal(t, want, a.Show([]byte(in)))
	}
}
