package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// tree holds the directories of the original sources, the patches and the patched copies. File
// names in the patches are relative to root.
type tree struct{ root, patches, copies string }

// wholeFiles is the subdirectory of the patch directory that contains complete source files to add
// to the build.
const wholeFiles = "_files"

// overlayName is the name of the file for "go build -overlay", which is written to the directory of
// the copies.
const overlayName = "overlay.json"

// overlay recreates the patched copies and returns the path of the file for "go build -overlay". It
// fails if the existing copies have unsaved edits.
func (t *tree) overlay() (string, error) {
	if err := t.checkUnedited(); err != nil {
		return "", err
	}
	if err := os.RemoveAll(t.copies); err != nil {
		return "", err
	}
	patches, err := filepath.Glob(filepath.Join(t.patches, "*.patch"))
	if err != nil {
		return "", err
	}
	// Continue after a failure, because save needs a copy of every file that any patch modifies.
	for _, p := range patches {
		err = errors.Join(err, t.apply(p))
	}
	if err != nil {
		return "", err
	}
	return t.writeOverlay()
}

// checkUnedited returns an error if a copy was modified after the last overlay or save command.
func (t *tree) checkUnedited() error {
	made, err := os.Stat(filepath.Join(t.copies, overlayName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	files, err2 := sources(t.copies)
	if err = errors.Join(err, err2); err != nil {
		return err
	}
	for _, name := range files {
		path := filepath.Join(t.copies, name)
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		if info.ModTime().After(made.ModTime()) {
			return fmt.Errorf("%s has unsaved edits: run \"mutate save\" to keep them, or remove %s to discard them", path, t.copies)
		}
	}
	return nil
}

// apply copies the files that the patch modifies and applies the patch to the copies.
func (t *tree) apply(patch string) error {
	b, err := os.ReadFile(patch)
	if err != nil {
		return err
	}
	if err := t.edit(touched(b)); err != nil {
		return fmt.Errorf("%s: %w", patch, err)
	}
	c := t.git("apply", "--whitespace=nowarn", "--reject", "-")
	c.Stdin = bytes.NewReader(b)
	if _, err := c.CombinedOutput(); err != nil {
		rejected, _ := t.rejected() // the list is only used in the error message
		return fmt.Errorf("%s no longer applies to the sources: %w. Next: apply the rejected hunks in %v manually, remove those files, and run \"mutate save\"", patch, err, rejected)
	}
	return nil
}

// rejected returns the paths of the .rej files, which contain the hunks that could not be applied.
func (t *tree) rejected() (files []string, err error) {
	err = filepath.WalkDir(t.copies, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".rej") {
			files = append(files, path)
		}
		return err
	})
	return files, err
}

// git returns a git command that runs in the directory of the copies. The command is prevented from
// discovering the enclosing repository, so that paths are relative to that directory.
func (t *tree) git(args ...string) *exec.Cmd {
	c := exec.Command("git", args...)
	c.Dir = t.copies
	ceiling, err := filepath.Abs(filepath.Dir(t.copies))
	if err != nil {
		ceiling = filepath.Dir(t.copies)
	}
	c.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+ceiling)
	return c
}

// touched returns the names of the files that the patch modifies.
func touched(patch []byte) (files []string) {
	for line := range strings.Lines(string(patch)) {
		if name, ok := strings.CutPrefix(line, "--- a/"); ok {
			files = append(files, strings.TrimSpace(name))
		}
	}
	return files
}

// edit copies the named source files to the directory of the copies. Existing copies are kept,
// because they may already be patched.
func (t *tree) edit(files []string) error {
	for _, name := range files {
		if _, err := os.Stat(filepath.Join(t.copies, name)); err == nil {
			continue
		}
		b, err := os.ReadFile(filepath.Join(t.root, name))
		if err != nil {
			return err
		}
		to := filepath.Join(t.copies, name)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(to, b, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writeOverlay writes the file for "go build -overlay", which maps each source path to its
// replacement, and returns the path of that file.
func (t *tree) writeOverlay() (string, error) {
	replace := map[string]string{}
	for _, dir := range []string{t.copies, filepath.Join(t.patches, wholeFiles)} {
		files, err := sources(dir)
		if err != nil {
			return "", err
		}
		for _, name := range files {
			from, err := filepath.Abs(filepath.Join(t.root, name))
			if err != nil {
				return "", err
			}
			if replace[from], err = filepath.Abs(filepath.Join(dir, name)); err != nil {
				return "", err
			}
		}
	}
	b, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "  ")
	if err != nil {
		return "", err
	}
	path, err := filepath.Abs(filepath.Join(t.copies, overlayName))
	if err != nil {
		return "", err
	}
	return path, os.WriteFile(path, b, 0o644)
}

// sources returns the sorted paths of the Go files below dir, relative to dir.
func sources(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasSuffix(path, ".go") {
			return err
		}
		name, err := filepath.Rel(dir, path)
		files = append(files, filepath.ToSlash(name))
		return err
	})
	slices.Sort(files)
	return files, err
}

// save regenerates the patches from the copies, one patch per source directory. It removes the
// patches of directories that no longer have any changes.
func (t *tree) save() error {
	files, err := sources(t.copies)
	if err != nil {
		return fmt.Errorf("cannot read the copies (run \"mutate overlay\" to create them): %w", err)
	}
	rejected, err := t.rejected()
	if err != nil {
		return err
	}
	if len(rejected) > 0 {
		return fmt.Errorf("cannot save while there are rejected hunks: apply %v manually and remove those files", rejected)
	}
	if err := t.checkComplete(files); err != nil {
		return err
	}
	patches := map[string][]byte{}
	for _, name := range files {
		diff, err := t.diff(name)
		if err != nil {
			return err
		}
		to := strings.ReplaceAll(filepath.ToSlash(filepath.Dir(name)), "/", "-") + ".patch"
		patches[to] = append(patches[to], diff...)
	}
	old, err := filepath.Glob(filepath.Join(t.patches, "*.patch"))
	if err != nil {
		return err
	}
	for _, p := range old {
		if len(patches[filepath.Base(p)]) == 0 {
			err = errors.Join(err, os.Remove(p))
		}
	}
	for name, b := range patches { // the order does not matter, because each patch has its own file
		if len(b) > 0 {
			err = errors.Join(err, os.WriteFile(filepath.Join(t.patches, name), b, 0o644))
		}
	}
	if err == nil {
		_, err = t.writeOverlay()
	}
	return err
}

// checkComplete returns an error if an existing patch modifies a file that is not in copies. Saving
// in that state would silently drop the changes to that file from the patch.
func (t *tree) checkComplete(copies []string) error {
	patches, err := filepath.Glob(filepath.Join(t.patches, "*.patch"))
	for _, p := range patches {
		b, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		for _, name := range touched(b) {
			if !slices.Contains(copies, name) {
				return fmt.Errorf("%s has no copy of %s, which %s modifies: run \"mutate overlay\" to create it", t.copies, name, p)
			}
		}
	}
	return err
}

// diff returns the unified diff between the named source file and its copy.
func (t *tree) diff(name string) ([]byte, error) {
	source, err := filepath.Abs(filepath.Join(t.root, name))
	if err != nil {
		return nil, err
	}
	c := t.git("diff", "--no-index", "--no-color", "--no-ext-diff", "--unified=2", "--", source, name)
	out, err := c.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 1 {
		err = nil // git diff exits with status 1 if the files differ
	}
	if err != nil {
		return nil, fmt.Errorf("git diff of %s: %w", name, err)
	}
	return normalizeHeader(out, name), nil
}

// normalizeHeader rewrites the header of a diff to use paths relative to the repository root. It
// removes the "diff --git" and "index" lines, whose contents would change with every save.
func normalizeHeader(diff []byte, name string) []byte {
	var b bytes.Buffer
	for line := range bytes.Lines(diff) {
		switch {
		case bytes.HasPrefix(line, []byte("diff --git ")), bytes.HasPrefix(line, []byte("index ")):
		case bytes.HasPrefix(line, []byte("--- ")):
			fmt.Fprintf(&b, "--- a/%s\n", name)
		case bytes.HasPrefix(line, []byte("+++ ")):
			fmt.Fprintf(&b, "+++ b/%s\n", name)
		default:
			b.Write(line)
		}
	}
	return b.Bytes()
}
