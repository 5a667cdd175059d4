package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The solvers are installed from PyPI at these versions. Step counts, and therefore results, are
// reproducible only with the same version.
const (
	z3Package   = "z3-solver==5.5.0.0"
	cvc5Package = "cvc5==1.4.2"
)

// install returns the directory that contains the Python package. It installs the package in the
// user's cache directory unless it is there already.
func install(ctx context.Context, requirement string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "arakoon", strings.Replace(requirement, "==", "-", 1))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	pip := exec.CommandContext(ctx, "python3", "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary", ":all:", "--target", partial, requirement)
	if out, err := pip.CombinedOutput(); err != nil {
		return "", fmt.Errorf("installing %s with pip failed: %w\n%s\nNext: install Python 3 with pip (Debian: apt-get install python3-pip)", requirement, err, out)
	}
	// If the directory exists now, another process has installed the same package.
	if err := os.Rename(partial, dir); err != nil && !errors.Is(err, os.ErrExist) {
		return "", err
	}
	return dir, nil
}

// The results of check-sat.
const (
	sat     = "sat"
	unsat   = "unsat"
	unknown = "unknown"
)

// solver is the command line of a program that reads SMT-LIB from its standard input.
type solver []string

func findZ3(ctx context.Context) (solver, error) {
	dir, err := install(ctx, z3Package)
	return solver{filepath.Join(dir, "bin", "z3"), "-in"}, err
}

// cvc5Driver runs cvc5, whose Python package contains no executable.
const cvc5Driver = `
import sys
sys.path.insert(0, sys.argv[1])
import cvc5
solver = cvc5.Solver(cvc5.TermManager())
parser = cvc5.InputParser(solver)
parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, sys.stdin.read(), "input")
while not (command := parser.nextCommand()).isNull():
    print(command.invoke(solver, parser.getSymbolManager()), end="")
`

func findCVC5(ctx context.Context) (solver, error) {
	dir, err := install(ctx, cvc5Package)
	return solver{"python3", "-c", cvc5Driver, dir}, err
}

// check runs a script that ends with check-sat. If that is satisfiable, check also returns the
// values of the terms, which must be numbers or Booleans.
//
// Any other output before the result is an error. A solver reports a command that it rejects and
// then continues, so the result would be that of a different script.
func (s solver) check(ctx context.Context, script string, terms []string) (result string, values []string, err error) {
	script += "(check-sat)\n"
	for _, term := range terms {
		script += "(eval " + term + " :completion true)\n"
	}
	cmd := exec.CommandContext(ctx, s[0], s[1:]...)
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	if strings.HasPrefix(lines[0], unknown+" (") { // cvc5 appends the reason
		lines[0] = unknown
	}
	switch {
	case ctx.Err() != nil:
		return "", nil, ctx.Err()
	case errors.Is(err, os.ErrNotExist):
		return "", nil, fmt.Errorf("%w. Next: delete the directory %s, so that the solver is installed again", err, filepath.Dir(filepath.Dir(s[0])))
	case lines[0] == sat && err == nil && len(lines) == 1+len(terms):
		return sat, lines[1:], nil
	case (lines[0] == unsat || lines[0] == unknown) && (err == nil || len(terms) > 0): // without a model, eval fails
		return lines[0], nil, nil
	default:
		return "", nil, fmt.Errorf("%s failed: %w", filepath.Base(s[0]), errors.Join(err, fmt.Errorf("%.500s", out)))
	}
}
