package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// packageWith returns a package whose doc.go ends with the given comment lines, and that has the named
// other files.
func packageWith(t *testing.T, comment string, names ...string) []*source {
	t.Helper()
	files := []*source{snippet(t, "core/doc.go", "// Package p is an example.\n//\n"+comment+"package p\n")}
	for _, name := range names {
		files = append(files, snippet(t, "core/"+name, "package p\n"))
	}
	return files
}

func requireOneFinding(t *testing.T, found []finding, want string) {
	t.Helper()
	require.Len(t, found, 1)
	require.Contains(t, found[0].String(), want)
}

const orderOfA = "// # Reading order\n//\n//\ta.go  the first file\n"

func TestCompleteReadingOrderPasses(t *testing.T) {
	comment := orderOfA +
		"//\t      and more about gone.go\n" +
		"//\n// Another group:\n//\n" +
		"//\tb_linux.go, b_other.go  two variants\n" +
		"//\ttour_test.go            a test\n" +
		"//\n// # Packages\n//\n//\tsub  a package\n"
	files := packageWith(t, comment, "a.go", "a_test.go", "b_linux.go", "b_other.go", "tour_test.go", "sub/c.go")
	require.Empty(t, checkReadingOrders(files))
}

func TestWrongReadingOrderIsReported(t *testing.T) {
	for _, c := range []struct{ name, comment, files, want string }{
		{"missing file", orderOfA, "a.go b.go", "core/doc.go:3: reading order: b.go is missing"},
		{"missing variant", orderOfA, "a.go a_linux.go", "a_linux.go is missing"},
		{"file only in a description", orderOfA + "//\t      see b.go\n", "a.go b.go", "b.go is missing"},
		{"file after the next heading", orderOfA + "//\n// # More\n//\n//\tb.go  text\n", "a.go b.go", "b.go is missing"},
		{"nonexistent file", orderOfA, "", "core/doc.go:5: reading order: a.go does not exist"},
		{"file of another package", orderOfA, "sub/a.go", "a.go does not exist"},
		{"file listed twice", orderOfA + "//\tb.go, a.go  again\n", "a.go b.go", "a.go is listed twice"},
		{"name without extension", orderOfA + "//\tb  text\n", "a.go", "malformed row"},
		{"no description", orderOfA + "//\tb.go\n", "a.go", "malformed row"},
		{"second heading", orderOfA + "//\n" + orderOfA, "a.go", "core/doc.go:7: reading order: a package has only one"},
		{"other format", "// Reading order: a.go.\n", "a.go", "only one reading order"},
		{"large package without one", "", "a.go b.go c.go d.go e.go f.go", "has 6 source files"},
	} {
		t.Run(c.name, func(t *testing.T) {
			requireOneFinding(t, checkReadingOrders(packageWith(t, c.comment, strings.Fields(c.files)...)), c.want)
		})
	}
}

func TestSecondReadingOrderInAnotherFileIsReported(t *testing.T) {
	for name, text := range map[string]string{
		"core/DESIGN.md": "## Reading order\n",
		"core/z_test.go": orderOfA + "package p\n",
	} {
		files := append(packageWith(t, orderOfA, "a.go"), snippet(t, name, text))
		requireOneFinding(t, checkReadingOrders(files), name+":1: reading order: a package has only one")
	}
}

func TestSmallPackageNeedsNoReadingOrder(t *testing.T) {
	require.Empty(t, checkReadingOrders(packageWith(t, "", "a.go", "b.go", "c.go", "d.go", "e.go", "e_test.go")))
}
