package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadmeMustBeShortAndLinkToEverySubdirectory(t *testing.T) {
	code := append(packageWith(t, "", "tlog/a.go", "internal/le/a.go"), snippet(t, "core/notes/a.md", ""))
	check := func(text string) []finding {
		return checkReadme("core", append(code, snippet(t, "core/README.md", text)))
	}
	const links = "[tlog](tlog) and [le](internal/le)\n"

	require.Empty(t, check(links+strings.Repeat("\n", maxReadmeLines-1)))
	requireOneFinding(t, check(links+strings.Repeat("\n", maxReadmeLines)), "has 41 lines")
	requireOneFinding(t, check("[tlog](tlog) and internal"), "core/internal is missing")
	requireOneFinding(t, check("[tlog](tlog.go) and [le](internal/le)"), "core/tlog is missing")
	requireOneFinding(t, checkReadme("core", code), "core/README.md:1: readme: the file is missing")
}

func TestTheIndexMustLinkToEveryScript(t *testing.T) {
	check := func(index string) []finding {
		return checkScriptIndex([]*source{snippet(t, ".ci/site", ""), snippet(t, ".ci/site-docs", ""), snippet(t, scriptIndex, index)})
	}
	require.Empty(t, check("[site](site) [site-docs](site-docs)"))
	requireOneFinding(t, check("site [site-docs](site-docs)"), ".ci/site is missing")
}
