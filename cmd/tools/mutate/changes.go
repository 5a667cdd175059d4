package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

const modulePath = "github.com/openvstorage/arakoon-go"

// Paths of the instrumented sources and of the simulator binary that is built from them.
const (
	copies = "bin/.mutated"
	binary = "bin/arakoon-sim-mutated"
	// overlayFile is passed to "go build -overlay" to replace the sources with the instrumented
	// copies.
	overlayFile = copies + "/overlay.json"
)

// packages lists the packages to mutate. The simulator is expected to detect bugs in all of them.
var packages = []string{"core", "core/connorder", "core/frame", "core/replica", "core/tlog", "kvstore", "kvstore/command", "kvstore/tree"}

// build instruments a copy of the sources, builds the simulator from it, and returns the available
// mutations. If some mutations do not compile, build excludes them and tries again.
func build() ([]change, error) {
	files, err := goFiles()
	if err != nil {
		return nil, err
	}
	excluded := map[string]bool{}
	for {
		changes, err := copyAll(files, excluded)
		if err != nil {
			return nil, err
		}
		out, err := exec.Command("go", "build", "-overlay", overlayFile, "-gcflags=-e", "-o", binary, "./cmd/arakoon-sim").CombinedOutput()
		if err == nil {
			return changes, nil
		}
		if !excludeBroken(excluded, changes, out) {
			return nil, fmt.Errorf("cannot build the instrumented sources: %s", bytes.TrimSpace(out))
		}
	}
}

// goFiles returns the non-test Go files of the packages to mutate, as paths relative to the
// repository root.
func goFiles() ([]string, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	args := []string{"list", "-f", `{{$d := .Dir}}{{range .GoFiles}}{{$d}}/{{.}}{{"\n"}}{{end}}`}
	for _, p := range packages {
		args = append(args, "./"+p)
	}
	list := exec.Command("go", args...)
	// Standard error is captured separately, because the go command also prints download progress
	// there.
	var stderr bytes.Buffer
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the source files (mutate must run in the root of the repository): %w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	var files []string
	for _, f := range strings.Fields(string(out)) {
		rel, err := filepath.Rel(root, f)
		if err != nil {
			return nil, err
		}
		files = append(files, rel)
	}
	return files, nil
}

// copyAll writes the instrumented copies of files and the overlay file, omitting the excluded
// mutations. It returns the mutations that the copies contain.
func copyAll(files []string, excluded map[string]bool) (changes []change, err error) {
	replace := map[string]string{}
	for _, name := range files {
		src, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		in := &instrumenter{name: name, src: src, next: len(changes) + 1, excluded: excluded}
		text, err := in.instrument()
		if err != nil {
			return nil, err
		}
		changes = append(changes, in.changes...)
		replace[name] = filepath.Join(copies, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(replace[name]), 0o755), os.WriteFile(replace[name], text, 0o644)); err != nil {
			return nil, err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	return changes, os.WriteFile(overlayFile, list, 0o644)
}

// errorAt matches the position of a compiler error. The column is optional, because the compiler
// omits it for very long lines.
var errorAt = regexp.MustCompile(`(?m)^(?:\./)?([^\s:]+\.go):(\d+):(?:\d+:)? `)

// excludeBroken adds to excluded every mutation on a line for which compilerOutput contains an
// error. It reports whether it added any new entries.
func excludeBroken(excluded map[string]bool, changes []change, compilerOutput []byte) (found bool) {
	for _, m := range errorAt.FindAllSubmatch(compilerOutput, -1) {
		line, err := strconv.Atoi(string(m[2]))
		if err != nil {
			continue
		}
		for k := range changes {
			if s := &changes[k]; s.Line == line && strings.HasSuffix(string(m[1]), s.File) && !excluded[s.String()] {
				excluded[s.String()] = true
				found = true
			}
		}
	}
	return found
}
