package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPublishedNumbersOfBugsMustEqualTheLengthOfTheList(t *testing.T) {
	const list = "\n## Log\n\n" + bugsHeader + "\n|---|---|\n| a | x |\n| b | x |\n" +
		"\n## Found by review\n\n| What went wrong | Now detected by |\n|---|---|\n| c | x |\n"
	check := func(readme, areas string) []finding {
		return checkBugCounts([]*source{snippet(t, "README.md", readme), snippet(t, bugsPage, areas+list)})
	}
	require.Empty(t, check("2 real bugs", "| [Log](#log) | 2 |"))
	requireOneFinding(t, check("3 real\nbugs", "| [Log](#log) | 2 |"), "lists 2 bugs, not 3")
	requireOneFinding(t, check("2 real bugs", "| [Log](#log) | 1 |"), `must give 2 for "Log"`)
}
