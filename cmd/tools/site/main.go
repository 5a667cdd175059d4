// Command site builds the documentation of the web site with mdBook, and checks the links of a site. Run it in the
// root directory, or use .ci/site-docs, which installs mdBook.
//
//	site [FLAGS] build DIRECTORY
//	site check DIRECTORY
//
// The Markdown is written for the repository, and mdBook receives it unchanged. The links are adapted to the layout
// of the site afterwards, in the HTML.
//
// # Reading order
//
//	main.go   the steps of a build
//	book.go   the input of mdBook: the location of each page, and the navigation
//	page.go   the changes to each page that mdBook has written
//	check.go  the check of links, anchors and images
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	mdbook := flag.String("mdbook", "mdbook", "the mdBook `program`")
	projectURL := flag.String("project-url", "", "the `address` of the repository on GitHub, if it has one")
	commit := flag.String("commit", "HEAD", "the `commit` that links to the repository refer to")
	flag.Parse()

	var err error
	switch command, dir := flag.Arg(0), flag.Arg(1); {
	case command == "build" && flag.NArg() == 2:
		p := project{files: os.DirFS("."), url: strings.TrimSuffix(*projectURL, "/"), commit: *commit}
		err = p.build(*mdbook, dir)
	case command == "check" && flag.NArg() == 2:
		err = checkLinks(os.DirFS(dir))
	default:
		err = errors.New("usage: site [FLAGS] build|check DIRECTORY")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// project is the repository from which the site is built.
type project struct {
	files  fs.FS
	url    string // the address on GitHub, or empty
	commit string
}

// build writes the documentation to dir. It works in a temporary directory, because mdBook deletes everything in
// its output directory.
func (p project) build(mdbook, dir string) error {
	work, err := os.MkdirTemp("", "arakoon-site")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	pages, err := p.writeBook(work)
	if err != nil {
		return err
	}
	built := filepath.Join(work, "html")
	if output, err := exec.Command(mdbook, "build", "--dest-dir", built, work).CombinedOutput(); err != nil {
		return fmt.Errorf("%s%s failed: %w", output, mdbook, err)
	} else if strings.Contains(string(output), "WARN") {
		// For example, mdBook warns about a <placeholder> outside code, which a browser would hide.
		return fmt.Errorf("%s  next: correct the Markdown that mdBook warns about", output)
	}

	var problems []error
	for _, source := range pages {
		problems = append(problems, p.adaptFile(source, filepath.Join(built, sitePath(source))))
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	if err := checkLinks(os.DirFS(built)); err != nil {
		return err
	}
	return copyFiles(dir, os.DirFS(built), ".", func(name string) string { return name })
}

// copyFiles copies the files below root to dir, and overwrites existing files. The function rename returns the new
// name of a file, or "" to skip it.
func copyFiles(dir string, files fs.FS, root string, rename func(string) string) error {
	return fs.WalkDir(files, root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		newName := rename(name)
		if newName == "" {
			return nil
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return writeFile(filepath.Join(dir, newName), data)
	})
}

func writeFile(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}
