package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func files(contents map[string]string) fstest.MapFS {
	all := fstest.MapFS{}
	for name, content := range contents {
		all[name] = &fstest.MapFile{Data: []byte(content)}
	}
	return all
}

func exampleProject(url string) project {
	return project{url: url, commit: "abc", files: files(map[string]string{
		"README.md":                 "# Home",
		"docs/README.md":            "## Guides\n\n* [A](guides/a.md): text.\n",
		"docs/guides/a.md":          "# A",
		repositoryOnly[0]:           "# For maintainers",
		"docs/images/simulator.png": "",
		"docs/images/other.png":     "",
		"docs/deploy/alerts.yml":    "",
		"docs/site/book.toml":       "",
		"tla/README.md":             "",
		"tla/picture.png":           "",
	})}
}

// asMdBook imitates the page that mdBook writes around some content.
func asMdBook(content string) []byte {
	return []byte(`<title>x</title><meta name="description" content="x"><div class="right-buttons"></div>` +
		`<main><h1>The <code>title</code></h1>` + content + `</main>`)
}

func TestNavigationFollowsTheIndex(t *testing.T) {
	const index = "# Documentation\n\n## Guides\n\n" +
		"* [A](a.md): see [the\n  flags](flags.md#all) and [b](b.md).\n" +
		"* [Specifications](../tla/README.md)\n\n## Reference\n\n* [B](b.md)\n"
	summary, err := navigation(index, []string{homePage, indexPage, "docs/a.md", "docs/b.md", "docs/flags.md"})
	require.NoError(t, err)
	require.Equal(t, "[Home](index.md)\n[Simulator](simulator/index.md)\n[All pages](contents.md)\n\n"+
		"# Guides\n\n- [A](a.md)\n- [the flags](flags.md)\n\n# Reference\n\n- [B](b.md)\n", summary)
}

func TestAPageThatTheIndexLacksIsAnError(t *testing.T) {
	p := exampleProject("")
	dir := t.TempDir()
	pages, err := p.writeBook(dir)
	require.NoError(t, err)
	require.Equal(t, []string{homePage, indexPage, "docs/guides/a.md"}, pages)
	for _, name := range []string{"book.toml", "src/index.md", "src/guides/a.md", "src/images/other.png"} {
		require.FileExists(t, filepath.Join(dir, name))
	}

	p.files.(fstest.MapFS)["docs/guides/new.md"] = &fstest.MapFile{}
	_, err = p.writeBook(t.TempDir())
	require.ErrorContains(t, err, "docs/guides/new.md is missing from the navigation")
}

// This test needs no mdBook, so it reports an unlisted page to those who never build the site.
func TestTheIndexOfTheRepositoryListsEveryPage(t *testing.T) {
	_, err := project{files: os.DirFS("../../..")}.writeBook(t.TempDir())
	require.NoError(t, err)
}

func TestLinksAreAdaptedToTheSite(t *testing.T) {
	const guide, repository = "docs/guides/a.md", "https://example.com/repo"
	for _, c := range []struct{ source, url, content, want string }{
		{homePage, "", `<a href="docs/guides/a.html#x">a</a>`, `<a href="guides/a.html#x">`},
		{homePage, "", `<a href="docs/README.html">a</a>`, `<a href="contents.html">`},
		{homePage, "", `<img src="docs/images/other.png">`, `<img src="images/other.png"/>`},
		{homePage, "", `<p>Intro.</p>`, `<p>Intro.</p><p><a href="simulator/index.html" class="button">`},
		{homePage, "", `<p><label><input><img src="docs/images/simulator.png"></label></p>`,
			`<p><a href="simulator/index.html" class="picture"><img src="images/simulator.png"/></a></p>`},
		{guide, "", `<a href="../../README.html#x">a</a>`, `<a href="../index.html#x">`},
		{guide, "", `<a href="#x">a</a>`, `<a href="#x">`},
		{guide, "", `<a href="https://example.com/a.md">a</a>`, `<a href="https://example.com/a.md">`},
		{guide, "", `<a href="../../tla/README.html">the <b>spec</b></a>`, `<span>the <b>spec</b></span>`},
		{guide, repository, `<a href="../../tla/README.html#x">a</a>`, repository + `/blob/abc/tla/README.md#x"`},
		{guide, repository, `<a href="../deploy/alerts.yml">a</a>`, repository + `/blob/abc/docs/deploy/alerts.yml"`},
		{guide, repository, ``, `<a href="` + repository + `" class="repository">`},
		{guide, "", ``, `<a href="../simulator/index.html" class="button">`},
		{guide, "", ``, `<title>The title - Arakoon</title>`},
		{guide, "", "<p>One\ntwo. " + strings.Repeat("word ", 50) + "</p>", `content="One two."`},
	} {
		page, err := exampleProject(c.url).adapt(c.source, asMdBook(c.content))
		require.NoError(t, err, c.content)
		require.Contains(t, string(page), c.want)
	}
}

func TestALinkToAMissingFileOfTheRepositoryIsAnError(t *testing.T) {
	for content, want := range map[string]string{
		`<a href="core/gone.go">a</a>`:   "core/gone.go does not exist",
		`<a href="docs/gone.html">a</a>`: "docs/gone.md does not exist",
		`<a href="../README.html">a</a>`: "../README.md does not exist",
		`<img src="docs/gone.png">`:      "docs/gone.png does not exist",
		`<img src="tla/picture.png">`:    "is not part of the site",
	} {
		for _, url := range []string{"", "https://example.com/repo"} {
			_, err := exampleProject(url).adapt(homePage, asMdBook(content))
			require.ErrorContains(t, err, want)
		}
	}
}

func TestTheCheckReportsExactlyTheBrokenLinks(t *testing.T) {
	for content, want := range map[string]string{
		`<a href="../index.html#top">`:                      "",
		`<a href="../#top">`:                                "",
		`<a href="#here" id="here">`:                        "",
		`<a href="index.html#run=election">`:                "",
		`<a href="https://example.com/">`:                   "",
		`<link rel="icon" href="data:,">`:                   "",
		`<img src="../a%20b.png?x">`:                        "",
		`<a href="../gone.html">`:                           "no file gone.html",
		`<a href="../../index.html">`:                       "no file ../index.html",
		`<a href="../index.html#gone">`:                     "no such anchor",
		`<a href="#top">`:                                   "no such anchor",
		`<img src="gone.png">`:                              "no file simulator/gone.png",
		`<a href="/index.html">`:                            "must be relative",
		`<script src="//example.com/a.js"></script>`:        "another host",
		`<link rel="stylesheet" href="http://example.com">`: "another host",
	} {
		err := checkLinks(files(map[string]string{"index.html": `<h1 id="top">`, "a b.png": "", simulatorPage: content}))
		if want == "" {
			require.NoError(t, err, content)
		} else {
			require.ErrorContains(t, err, want, content)
		}
	}
}
