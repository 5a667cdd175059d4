package main

import (
	"fmt"
	"os"
	"path/filepath"
)

const usage = `usage: mutate [--patches DIR] [--out DIR] overlay | edit FILE... | save
       mutate random [FLAGS]

Run mutate in the root of the repository. "overlay" prints a path for
"go build -tags mutants -overlay PATH ./cmd/arakoon-sim". --patches is the directory
of the patches (default sim/mutants). --out is the directory for the patched copies
(default bin/.mutants). "random --help" lists its flags.`

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) > 0 && args[0] == "random" {
		return random(args[1:])
	}
	t := tree{root: ".", patches: "sim/mutants", copies: "bin/.mutants"}
	if len(args) > 2 && args[0] == "--patches" {
		t.patches = args[1]
		t.copies = filepath.Join("bin", "."+filepath.Base(args[1]))
		args = args[2:]
	}
	if len(args) > 2 && args[0] == "--out" {
		t.copies = args[1]
		args = args[2:]
	}
	switch {
	case len(args) == 1 && args[0] == "overlay":
		path, err := t.overlay()
		if err == nil {
			fmt.Println(path)
		}
		return err
	case len(args) == 1 && args[0] == "save":
		return t.save()
	case len(args) > 1 && args[0] == "edit":
		return t.edit(args[1:])
	}
	return fmt.Errorf("%s", usage)
}
