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

// Where the copies of the sources go, and what is built of them.
const (
	copies = "bin/.mutated"
	binary = "bin/arakoon-sim-mutated"
	// overlayFile lets go build take the copies for the sources.
	overlayFile = copies + "/overlay.json"
)

// packages are those whose changes the simulator should notice.
var packages = []string{"core", "core/connorder", "core/frame", "core/replica", "core/tlog", "kvstore", "kvstore/command", "kvstore/tree"}

// build writes the switches into a copy of the sources and builds the simulator of
// it. What the compiler refuses is left out, and it is tried again.
func build() ([]change, error) {
	files, err := goFiles()
	if err != nil {
		return nil, err
	}
	leave := map[string]bool{}
	for {
		changes, err := copyAll(files, leave)
		if err != nil {
			return nil, err
		}
		out, err := exec.Command("go", "build", "-overlay", overlayFile, "-gcflags=-e", "-o", binary, "./cmd/arakoon-sim").CombinedOutput()
		if err == nil {
			return changes, nil
		}
		if !leaveOut(leave, changes, out) {
			return nil, fmt.Errorf("the copy with switches does not build: %s", bytes.TrimSpace(out))
		}
	}
}

// goFiles lists the files of all packages, from the root of the repository.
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
	var trouble bytes.Buffer // go also tells there what it downloads
	list.Stderr = &trouble
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("the sources can't be listed; run this in the root of the repository: %w: %s", err, bytes.TrimSpace(trouble.Bytes()))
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

// copyAll writes the copies, and what lets go build take them for the sources.
func copyAll(files []string, leave map[string]bool) (changes []change, err error) {
	replace := map[string]string{}
	for _, name := range files {
		src, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		in := &instrumenter{name: name, src: src, next: len(changes) + 1, leave: leave}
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

// errorAt is where the compiler finds an error; it names no column in a very long line.
var errorAt = regexp.MustCompile(`(?m)^(?:\./)?([^\s:]+\.go):(\d+):(?:\d+:)? `)

// leaveOut notes the changes of all lines that the compiler complains of. False: there
// is none that was not noted before.
func leaveOut(leave map[string]bool, changes []change, complaints []byte) (found bool) {
	for _, m := range errorAt.FindAllSubmatch(complaints, -1) {
		line, err := strconv.Atoi(string(m[2]))
		if err != nil {
			continue
		}
		for k := range changes {
			if s := &changes[k]; s.Line == line && strings.HasSuffix(string(m[1]), s.File) && !leave[s.String()] {
				leave[s.String()] = true
				found = true
			}
		}
	}
	return found
}
