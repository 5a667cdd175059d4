package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// listedPackage holds the fields of the "go list -json" output that archcheck uses.
type listedPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Export     string
}

// addTypes type-checks all non-test files in tree and sets their Info fields, using the compiler's
// export data for imports. Type information may be incomplete for packages that do not compile.
func addTypes(root string, tree []*source) error {
	abs, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	packages, err := listPackages(abs)
	if err != nil {
		return err
	}
	byPath := map[string]*source{}
	for _, s := range tree {
		byPath[s.Path] = s
	}
	exports := map[string]string{}
	for _, p := range packages {
		exports[p.ImportPath] = p.Export
	}
	for _, p := range packages {
		if !below(p.ImportPath, modulePath) {
			continue
		}
		var files []*source
		for _, name := range p.GoFiles {
			rel, err := filepath.Rel(abs, filepath.Join(p.Dir, name))
			if err != nil {
				return err
			}
			if s := byPath[filepath.ToSlash(rel)]; s != nil {
				files = append(files, s)
			}
		}
		checkTypes(p.ImportPath, files, exports)
	}
	return nil
}

// listPackages runs "go list" to get the packages of this module and their dependencies.
func listPackages(root string) ([]listedPackage, error) {
	args := []string{"list", "-e", "-export", "-deps", "-json=ImportPath,Dir,GoFiles,Export", "./..."}
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, stderr.Bytes())
	}
	var all []listedPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listedPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, p)
	}
}

// checkTypes type-checks the files of one package, ignoring errors, and stores the result in their
// Info fields.
func checkTypes(pkg string, files []*source, exports map[string]string) {
	if len(files) == 0 {
		return
	}
	fset := files[0].Fset
	lookup := func(path string) (io.ReadCloser, error) {
		name := exports[path]
		if name == "" {
			return nil, fmt.Errorf("no export data for %s", path)
		}
		return os.Open(name)
	}
	conf := types.Config{
		Importer: importer.ForCompiler(fset, "gc", lookup),
		Error:    func(error) {}, // type errors are left for the compiler to report
		Sizes:    types.SizesFor("gc", runtime.GOARCH),
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	var asts []*ast.File
	for _, s := range files {
		asts = append(asts, s.AST)
		s.Info = info
	}
	_, _ = conf.Check(pkg, fset, asts, info) // partial type information is sufficient
}
