package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Paths in the repository.
const (
	homePage       = "README.md"
	indexPage      = "docs/README.md"
	settingsDir    = "docs/site"
	simulatorImage = "docs/images/simulator.png"
)

// simulatorPage is a path in the site.
const simulatorPage = "simulator/index.html"

// simulatorPlaceholder puts the simulator into the navigation and the search index. "arakoon-sim site" overwrites
// the resulting page.
const simulatorPlaceholder = `# Simulator

Run a cluster in your browser: write a key, crash nodes, partition the network, and inject a bug.
`

// repositoryOnly lists the pages for maintainers, which would crowd the navigation and the search results of the site.
var repositoryOnly = []string{
	"docs/internals/test-log.md",
	"docs/reference/fuzz-report.md",
	"docs/reference/simulator-options.md",
}

var imageTypes = []string{".png", ".svg", ".jpg", ".gif", ".webp"}

// sitePath returns the path in the site of a file of the repository, or "" if the site does not include the file.
func sitePath(source string) string {
	name, inDocs := strings.CutPrefix(source, "docs/")
	switch {
	case source == homePage:
		return "index.html"
	case source == indexPage:
		return "contents.html"
	case !inDocs || strings.HasPrefix(source, settingsDir+"/") || slices.Contains(repositoryOnly, source):
		return ""
	case path.Ext(name) == ".md":
		return strings.TrimSuffix(name, ".md") + ".html"
	case slices.Contains(imageTypes, path.Ext(name)):
		return name
	}
	return ""
}

// bookPath returns the name from which mdBook produces a path in the site.
func bookPath(name string) string {
	if base, ok := strings.CutSuffix(name, ".html"); ok {
		return base + ".md"
	}
	return name
}

// writeBook writes the input of mdBook to dir, and returns the paths of the pages in the repository.
func (p project) writeBook(dir string) ([]string, error) {
	err := copyFiles(dir, p.files, settingsDir, func(name string) string { return strings.TrimPrefix(name, settingsDir) })
	if err != nil {
		return nil, err
	}
	src := filepath.Join(dir, "src")
	var pages []string
	for _, root := range []string{homePage, "docs"} {
		err := copyFiles(src, p.files, root, func(source string) string {
			name := bookPath(sitePath(source))
			if path.Ext(name) == ".md" {
				pages = append(pages, source)
			}
			return name
		})
		if err != nil {
			return nil, err
		}
	}
	index, err := fs.ReadFile(p.files, indexPage)
	if err != nil {
		return nil, err
	}
	summary, err := navigation(string(index), pages)
	if err != nil {
		return nil, err
	}
	if err := writeFile(filepath.Join(src, "SUMMARY.md"), []byte(summary)); err != nil {
		return nil, err
	}
	return pages, writeFile(filepath.Join(src, bookPath(simulatorPage)), []byte(simulatorPlaceholder))
}

// indexEntry matches a heading or a link of the index. Its groups are the heading, the bullet directly before
// the link, the text of the link, and its target without the anchor.
var indexEntry = regexp.MustCompile(`(?m)^## (.+)$|(^[*-] )?\[([^\]]+)\]\(([^)#]*)[^)]*\)`)

// navigation converts the index of the documentation to mdBook's SUMMARY.md. Each heading becomes a section, and
// each link to a page becomes an entry. A page that several links refer to appears at the link that starts an item
// of a list. navigation returns an error unless the index links to all pages.
func navigation(index string, pages []string) (string, error) {
	entries := indexEntry.FindAllStringSubmatch(index, -1)
	startsItem := map[string]bool{}
	for _, entry := range entries {
		if bullet, target := entry[2], entry[4]; bullet != "" {
			startsItem[target] = true
		}
	}

	var summary strings.Builder
	fmt.Fprintf(&summary, "[Home](%s)\n", bookPath(sitePath(homePage)))
	fmt.Fprintf(&summary, "[Simulator](%s)\n", bookPath(simulatorPage))
	fmt.Fprintf(&summary, "[All pages](%s)\n", bookPath(sitePath(indexPage)))
	listed := map[string]bool{homePage: true, indexPage: true}
	for _, entry := range entries {
		heading, bullet, text, target := entry[1], entry[2], entry[3], entry[4]
		source := path.Join(path.Dir(indexPage), target)
		switch {
		case heading != "":
			fmt.Fprintf(&summary, "\n# %s\n\n", heading)
		case slices.Contains(pages, source) && !listed[source] && (bullet != "" || !startsItem[target]):
			listed[source] = true
			fmt.Fprintf(&summary, "- [%s](%s)\n", strings.Join(strings.Fields(text), " "), bookPath(sitePath(source)))
		}
	}

	var problems []error
	for _, source := range pages {
		if !listed[source] {
			problems = append(problems, fmt.Errorf("%s is missing from the navigation\n  next: link to it in %s", source, indexPage))
		}
	}
	return summary.String(), errors.Join(problems...)
}
