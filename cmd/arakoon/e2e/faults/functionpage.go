package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The page on user functions, and the line of its main that the older build lacks.
const (
	functionPage    = "docs/functions.md"
	newFunctionLine = "\t\tbank.Transfer,\n"
)

// pageBlock matches a fenced block. One of Go names its file in its first line.
var pageBlock = regexp.MustCompile("(?s)```(?:go\n// shop/(\\S+)|sh)\n(.*?)```")

// pageBuilds does what a reader of the page does, in a folder outside the repository, and runs the
// page's tests. It returns that build, and one without the newest function.
func pageBuilds(dir string) (without, with build, err error) {
	module := filepath.Join(dir, "shop")
	without.binary, with.binary = filepath.Join(module, "arakoon-before"), filepath.Join(module, "arakoon")
	script, err := copyPage(module)
	if err != nil {
		return without, with, err
	}
	said, err := output(module, "sh", "-ec", script+"go vet ./...\ngo test ./... >&2")
	if err != nil {
		return without, with, err
	}
	if !strings.HasSuffix(said, "\n  transfer") {
		return without, with, fmt.Errorf("arakoon version should list the functions, and says: %s", said)
	}
	return without, with, buildWithout(module, without.binary)
}

// copyPage writes the page's files into a new folder beside a link to the repository, and returns its commands.
func copyPage(module string) (script string, err error) {
	root, err := repository()
	if err != nil {
		return "", err
	}
	page, err := os.ReadFile(filepath.Join(root, functionPage))
	if err != nil {
		return "", err
	}
	for _, block := range pageBlock.FindAllStringSubmatch(string(page), -1) {
		if block[1] == "" {
			script += block[2]
		} else if err := writeSource(filepath.Join(module, block[1]), block[2]); err != nil {
			return "", err
		}
	}
	return script, os.Symlink(root, filepath.Join(module, "..", "arakoon-go"))
}

func writeSource(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

func buildWithout(module, binary string) error {
	path := filepath.Join(module, "main.go")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, after, found := strings.Cut(string(text), newFunctionLine)
	if !found {
		return fmt.Errorf("the main of %s has no line %q to leave out", functionPage, newFunctionLine)
	}
	if err := writeSource(path, before+after); err != nil {
		return err
	}
	_, err = output(module, "go", "build", "-o", binary, ".")
	return err
}
