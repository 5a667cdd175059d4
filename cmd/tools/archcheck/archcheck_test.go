package main

import (
	"go/token"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestUnexpectedRootEntriesAreReported(t *testing.T) {
	entries := fstest.MapFS{"core/a.go": {}, ".ci/run": {}, "bin/x": {}, "a.prof": {}, "go.mod": {}, "left.out": {}}
	top, err := entries.ReadDir(".")
	require.NoError(t, err)
	found := checkTop(top, []string{"/bin/", "*.prof"})
	require.Len(t, found, 1)
	require.Equal(t, "left.out", found[0].Path)
}

// snippet makes a typed source of a file that imports nothing.
func snippet(t *testing.T, name, text string) *source {
	t.Helper()
	s, err := newSource(token.NewFileSet(), name, text)
	require.NoError(t, err)
	if s.AST != nil {
		checkTypes("p", []*source{s}, nil)
	}
	return s
}

// TestEachRuleCanFail feeds every rule something that breaks it.
func TestEachRuleCanFail(t *testing.T) {
	own := `import _ "` + modulePath + "/"
	for _, c := range []struct{ name, file, body, want string }{
		{"core imports the log", "core/a.go", own + `core/tlog"`, "the protocol is a pure function"},
		{"a server enables rare paths", "realnet/a.go", `import "` + modulePath + `/core/rare"; var h = rare.New(nil)`, "may switch on the hook"},
		{"a renamed import hides it", "cmd/a/a.go", `import r "` + modulePath + `/core/rare"; var h = r.New(nil)`, "may switch on the hook"},
		{"simtest enables rare paths", "sim/simtest/a.go", `var s = config.DrawRare(1, 1)`, "may switch on the hook"},
		{"disk knows no log", "core/disk/a.go", own + `core/tlog"`, "independent of the replica"},
		{"replica knows no store", "core/replica/a.go", own + `kvstore"`, "only through an interface"},
		{"host knows no store", "realnet/host/a.go", own + `kvstore"`, "the thin adapter"},
		{"oracle knows no cluster", "sim/internal/oracle/a.go", own + `sim/internal/cluster"`, "the oracle must not"},
		{"node links no gRPC", "realnet/node/a.go", own + `realnet/etcd"`, "must link neither gRPC"},
		{"store knows no log", "kvstore/a.go", own + `core/tlog"`, "the state machine depends only"},
		{"model shares no store", "model/explore/a.go", own + `kvstore"`, "must not share code"},
		{"sim meets realnet", "sim/a.go", own + `realnet/wire"`, "must not depend on each other"},
		{"sim's test meets realnet", "sim/a_test.go", own + `realnet"`, "must not depend on each other"},
		{"realnet meets sim", "realnet/a.go", own + `sim"`, "must not depend on each other"},
		{"wire knows no store", "realnet/wire/a.go", own + `kvstore"`, "must not link in the server"},
		{"client links no server", "realnet/client/a.go", own + `realnet"`, "must not link in the server"},
		{"client links no core", "realnet/client/a.go", own + `core"`, "must not link in the server"},
		{"only its examples import simtest", "sim/internal/replay/a.go", own + `sim/simtest"`, "only its examples"},
		{"the second translation of the proof is independent", "cmd/tools/prove/internal/sany/a.go", own + `cmd/tools/prove/internal/smt"`, "share no code"},
		{"simtest does not link the etcd port", "sim/simtest/a.go", own + `sim/simtest/etcdsim"`, "may not import"},
		{"import of cmd", "realnet/a.go", own + `cmd/arakoon"`, "must not import cmd"},
		{"folder without a rule", "util/a.go", own + `core"`, "belongs to no layer"},
		{"client is std only", "realnet/client/a.go", `import _ "golang.org/x/sys/unix"`, "is not listed"},
		{"module not in the table", "sim/a.go", `import _ "github.com/tidwall/btree"`, "is not listed"},
		{"test module in production code", "core/a.go", `import _ "github.com/stretchr/testify/require"`, "is not listed"},
		{"file", "core/tlog/a.go", `import _ "os"`, "access files through core/disk"},
		{"process", "core/a.go", `import _ "os/exec"`, "must not start processes"},
		{"socket", "sim/a.go", `import _ "net/http"`, "through Step"},
		{"lock", "kvstore/a.go", `import _ "sync"`, "a single goroutine owns each node"},
		{"atomic", "core/a.go", `import _ "sync/atomic"`, "a single goroutine owns each node"},
		{"old random numbers", "sim/a.go", `import _ "math/rand"`, "named streams"},
		{"global random numbers", "sim/a.go", `import "math/rand/v2"; var x = rand.IntN(3)`, "named streams"},
		{"hidden clock", "core/a.go", `import "time"; var x = time.Now()`, "as a core.Time argument"},
		{"renamed clock", "core/a.go", `import ti "time"; var x = ti.Since`, "as a core.Time argument"},
		{"goroutine", "core/a.go", `func f() { go f() }`, "go statement"},
		{"channel", "core/a.go", `var c chan int`, "channel"},
		{"send", "core/a.go", `func f[C any](c C) { g(c) <- 1 }`, "channel send"},
		{"receive", "core/a.go", `func f() { <-g() }`, "channel receive"},
		{"select", "core/a.go", `func f() { select {} }`, "select"},
		{"float type", "kvstore/a.go", `var x float64`, "floating point"},
		{"float literal", "kvstore/a.go", `var x = 0.5`, "floating point"},
		{"map order", "core/a.go", `func f(m map[int]int) { for range m { f(m) } }`, "range over a map"},
		{"named map order", "core/a.go", "type m map[int]int\nfunc f(m m) {\nfor range m { f(m) } }", "range over a map"},
		{"map keys order", "core/a.go", `import "maps"; func f(m map[int]int) { for range maps.Keys(m) { f(m) } }`, "range over a map"},
		{"skip", "core/a_test.go", `import "testing"; func f(t *testing.T) { t.Skip() }`, "must not be skipped"},
		{"race unseen", "core/a_test.go", `func f() { go f() }`, "race detector"},
		{"skip if short", "realnet/a_test.go",
			`import "testing"; func f(t *testing.T) { if testing.Short() { t.Skip() } }`, "must not be skipped"},
		{"return if short", "realnet/a_test.go",
			`import "testing"; func TestA(t *testing.T) { t.Parallel(); if testing.Short() { return } }`,
			"must not be skipped"},
		{"skip in an end-to-end test", e2eTests + "/faults/a_test.go", `import "testing"; func f(t *testing.T) { t.Skip() }`, "must not be skipped"},
		{"simulator's command line meets realnet", "sim/cli/a.go", own + `realnet/wire"`, "must not depend on each other"},
		{"second loader", "cmd/internal/a/a.go", "var f = config.Load", "through package connect"},
		{"owner changed by path", "cmd/internal/a/a.go", "var f = os.Chown", "use package safepath"},
		{"next step in core", "core/replica/a.go", `const a = "it failed. Next: retry"`, "return a typed reason"},
		{"command in core", "core/a.go", `func f() string { return "run arakoon status" }`, "return a typed reason"},
		{"advice after an exempt declaration", "core/a.go",
			"//archcheck:allow advice because it is stored\nconst a = 1\n\nconst b = `use --force`",
			"return a typed reason"},
		{"unfinished", "README.md", "TO" + "DO: more", "finish the work"},
		{"injected bug", "core/a.go", "func f() bool { return Injected(Bu" + "gVoteBeforeSync) }", "not in production code"},
		{"history of an archive", "kvstore/archive/a.go", "type History struct{}", "use branch, timeline"},
		{"admission of a voter", "core/a.go", "func admitVoter() {}", "a voter is promoted"},
		{"fenced node", "kvstore/recovery/a.go", "var Fenced bool", "is obsolete"},
		{"lane of the archiver", "kvstore/archive/a.go", "var bulkLane int", "use worker or queue"},
		{"stamp in the client", "realnet/client/a.go", "type Stamp int64", "use log index"},
		{"machine path", "docs/a.md", "see /wor" + "k/main", "specific to one machine"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := c.body
			if strings.HasSuffix(c.file, ".go") {
				text = "package p\n" + c.body
			}
			var got []string
			for _, f := range checkSource(snippet(t, c.file, text)) {
				got = append(got, f.String())
			}
			require.Contains(t, strings.Join(got, "\n"), c.want)
		})
	}
}

// The inputs come close to breaking a rule.
func TestRulesLetGoodCodePass(t *testing.T) {
	own := `import _ "` + modulePath + "/"
	for _, c := range []struct{ name, file, body string }{
		{"tlog on a disk", "core/tlog/a.go", own + `core/disk"`},
		{"disk's own folders", "core/disk/disktest/a.go", own + `core/disk"`},
		{"replica's published pair", "core/replica/a.go", `import _ "sync/atomic"`},
		{"the store's table", "kvstore/a.go", `import _ "github.com/tidwall/btree"`},
		{"host puts parts together", "realnet/a.go", own + `realnet/wire"`},
		{"new import within a layer", "kvstore/auth/a.go", own + `kvstore/tree"`},
		{"commands", "cmd/arakoon/a.go", own + `realnet/client"`},
		{"stored advice", "core/a.go", "//archcheck:allow advice because it is stored\nconst a = `a` +\n`Next: b`"},
		{"duration", "core/a.go", `import "time"; var x = time.Second`},
		{"own random numbers", "sim/a.go", `import "math/rand/v2"; var x = rand.New(rand.NewPCG(1, 2))`},
		{"map order with a reason", "core/a.go", "func f(m map[int]int) {\n// A sum: the order can't matter.\nfor range m { f(m) } }"},
		{"map order inside", "core/a.go", "func f(m map[int]int) {\n// A sum: the order can't matter.\nfor range m {\nfor range m { f(m) } } }"},
		{"slice order", "core/a.go", `func f(m []int) { for range m { f(m) } }`},
		{"allowed", "core/a.go", "//archcheck:allow float because it is only printed\nvar x float64"},
		{"short form", "core/a_test.go", `import "testing"; func TestA(t *testing.T) { if testing.Short() { n = 3 } }`},
		{"helper for the short form", "core/a_test.go",
			`import "testing"; func rounds() int { if testing.Short() { return 3 }; return 30 }`},
		{"test goes parallel", "core/a_test.go", `func TestReadsBesideReads() { go f() }`},
		{"host's test goes parallel", "realnet/a_test.go", `func f() { go f() }`},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Empty(t, checkSource(snippet(t, c.file, "package p\n"+c.body)))
		})
	}
}

// TestEveryLimitHasItsTest checks that rows without a test and tests without a row are reported.
func TestEveryLimitHasItsTest(t *testing.T) {
	const header = "| Resource | Limit |\n|---|---|\n"
	page := snippet(t, limitsPage, "# Limits\n\n"+header+"| keys | 3 |\n\n## More\n\n"+header+"| values | 1 |\n")
	test := func(row string) *source {
		return snippet(t, "core/a_test.go", "package core\n\n"+limitMark+row+"\nfunc TestX() {}\n")
	}
	require.Empty(t, checkLimitRows([]*source{page, test("keys"), test("values")}))
	found := checkLimitRows([]*source{page, test("keys"), test("leases")})
	require.Len(t, found, 2)
	require.Contains(t, found[0].String(), "docs/reference/limits.md:11: limits: no test exceeds")
	require.Contains(t, found[1].String(), "core/a_test.go:3: limits: docs/reference/limits.md has no table row")
}

// TestCitationsMustExist checks which references are recognized and which targets are accepted.
func TestCitationsMustExist(t *testing.T) {
	c := &repoIndex{files: map[string]bool{"core/a.go": true, "a.go": true, "docs/x.md": true, "tla/models/TLogLive/bug-x.cfg": true, "core/tlog": true}, tests: " TestAccept_Replaces"}
	c.proof = `\* Rule a-b, c-d: The node is master.`
	page := snippet(t, "docs/x.md", "# Two words, one heading\n")
	c.texts = map[string]*source{"docs/x.md": page, "Makefile": snippet(t, "Makefile", "\nbuild: ## compile\n")}
	for _, alive := range []string{"core/a.go", "a.go", "../core/a.go", "TestAccept", "TLogLive/bug-x", "TLogProof rules a-b and c-d", "[x](x.md#two-words-one-heading)", "NAME.cfg", "core/tlog", "`make build`", "make sure"} {
		require.Empty(t, c.checkCitations(snippet(t, "docs/y.md", alive)), alive)
	}
	for _, dead := range []string{"core/b.go", "TestRefuse", "TLogLive/bug-y", "TLogProof rule a", "TLogProof rules a-b and e-f", "[x](x.md#three)", "[x](z)", "DESIGN" + " 4.10", "M" + "103", "K" + "3", "core/wal", "`make gone`"} {
		require.NotEmpty(t, c.checkCitations(snippet(t, "core/b.go", "package core\n\n// "+dead)), dead)
	}
}

// TestMissingPackageComment shows that a folder without one is found.
func TestMissingPackageComment(t *testing.T) {
	bare := snippet(t, "sim/a.go", "package sim\n")
	require.Len(t, checkPackageComments([]*source{bare}), 1)
	doc := snippet(t, "sim/doc.go", "// Package sim is a host.\npackage sim\n")
	require.Empty(t, checkPackageComments([]*source{bare, doc}))
}

func TestDeveloperToolsHaveOneDirectory(t *testing.T) {
	require.Len(t, checkSource(snippet(t, "cmd/tool/main.go", "package main\n")), 1)
	require.Empty(t, checkSource(snippet(t, "cmd/tools/tool/main.go", "package main\n")))
	require.Empty(t, checkSource(snippet(t, "cmd/arakoon/main.go", "package main\n")))
}
