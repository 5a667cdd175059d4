package faults

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// lastBefore is the last commit of the version before core.Version. Whoever raises that
// puts here the commit before.
const lastBefore = "899b0121"

// otherBuilds makes the last build of the version before, from git, and one of the next
// version, which really uses what it adds: next has the changes, as cmd/internal/mutate writes them.
func otherBuilds(dir string) (before, next build, err error) {
	root, err := repository()
	if err != nil {
		return before, next, err
	}
	before = build{core.Version - 1, filepath.Join(dir, "arakoon-before")}
	next = build{core.Version + 1, filepath.Join(dir, "arakoon-next")}
	if err := buildCommit(lastBefore, before.binary); err != nil {
		return before, next, err
	}
	overlay, err := output(root, "go", "run", "./cmd/internal/mutate", "--patches", "cmd/arakoon/e2e/faults/next", "overlay")
	if err != nil {
		return before, next, err
	}
	_, err = output(root, "go", "build", "-overlay", overlay, "-o", next.binary, "./cmd/arakoon")
	return before, next, err
}

// repository returns the top folder of the checkout.
func repository() (string, error) {
	root, err := output("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", fmt.Errorf("run it inside the repository: %w", err)
	}
	return root, nil
}

// buildCommit builds the arakoon binary as it was at a commit, in a folder of its own.
func buildCommit(commit, binary string) error {
	root, err := repository()
	if err != nil {
		return err
	}
	if _, err := output(root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("commit %s isn't in this clone: git fetch --unshallow: %w", commit, err)
	}
	src, err := os.MkdirTemp("", "arakoon-before-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(src) }() // only tidiness
	tar := filepath.Join(src, "src.tar")
	if _, err := output(root, "git", "archive", "--output", tar, commit); err != nil {
		return err
	}
	if _, err := output(src, "tar", "xf", tar); err != nil {
		return err
	}
	_, err = output(src, "go", "build", "-trimpath", "-o", binary, "./cmd/arakoon")
	return err
}

// output runs a command in a folder and returns what it prints.
func output(dir, name string, args ...string) (string, error) {
	c := exec.Command(name, args...)
	c.Dir = dir
	out, err := c.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("%s: %w: %s", strings.Join(c.Args, " "), err, strings.TrimSpace(string(exit.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}
