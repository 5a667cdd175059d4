package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// shape is what makes a package hard to enter: how many files it has, how many of them can
// only be understood together, since they form a dependency cycle, and how many fields
// its largest struct has. Tests and options don't count.
type shape struct{ files, cycle, fields int }

// largest is the shape that a package may have: of the simulator, and elsewhere.
var (
	largestOfSim = shape{files: 50, cycle: 50, fields: 60}
	largest      = shape{files: 50, cycle: 20, fields: 30}
)

// tolerated has packages that are larger than that today: they may shrink, and not grow.
var tolerated = map[string]shape{
	"cmd/arakoon/cli": {50, 28, 30},
	"cmd/arakoon-sim": {50, 36, 30},
	"core":            {50, 40, 30},
	"core/replica":    {50, 20, 47},
	"model/explore":   {50, 20, 39},
	"realnet/admin":   {50, 20, 56}, // the keys of /statusz
}

// allowedShape returns the shape that a package may have.
func allowedShape(dir string) shape {
	if t, ok := tolerated[dir]; ok {
		return t
	}
	if below(dir, "sim") {
		return largestOfSim
	}
	return largest
}

// optionStructs are lists of settings: their fields depend on nothing.
var optionStructs = []string{"realnet.Config", "sim/internal/config.Options"}

// checkStructure holds every package against the shape that it may have.
func checkStructure(shapes map[string]shape) []finding {
	var all []finding
	for _, dir := range slices.Sorted(maps.Keys(shapes)) {
		is, may := shapes[dir], allowedShape(dir)
		for _, c := range []struct {
			what    string
			is, may int
		}{{"files", is.files, may.files}, {"files in one dependency cycle", is.cycle, may.cycle}, {"fields in one struct", is.fields, may.fields}} {
			if c.is > c.may {
				all = append(all, finding{dir, 1, "structure", fmt.Sprintf("the package has %d %s, %d are allowed", c.is, c.what, c.may)})
			}
		}
	}
	return all
}

// largestShape has the largest figures of all packages below a folder.
func largestShape(shapes map[string]shape, root string) shape {
	var most shape
	for dir, s := range shapes {
		if root == "" || below(dir, root) {
			most = shape{max(most.files, s.files), max(most.cycle, s.cycle), max(most.fields, s.fields)}
		}
	}
	return most
}

// shapesOf measures all packages, by their folder.
func shapesOf(tree []*source) map[string]shape {
	packages := map[string][]*source{}
	for _, s := range tree {
		if s.Info != nil && !s.isTest() {
			packages[s.Dir()] = append(packages[s.Dir()], s)
		}
	}
	shapes := map[string]shape{}
	for dir, files := range packages {
		is := shape{files: len(files), cycle: largestCycle(files)}
		for _, s := range files {
			is.fields = max(is.fields, mostFields(s))
		}
		shapes[dir] = is
	}
	return shapes
}

// largestCycle returns how many files use each other, directly or by others, in both directions.
func largestCycle(files []*source) int {
	uses := map[string]map[string]bool{}
	for _, s := range files {
		uses[s.Path] = usedFiles(s)
	}
	for _, via := range files { // all that is used in any number of steps
		for _, s := range files {
			if uses[s.Path][via.Path] {
				maps.Copy(uses[s.Path], uses[via.Path])
			}
		}
	}
	most := 0
	for _, s := range files {
		n := 0
		for other := range uses[s.Path] {
			if uses[other][s.Path] {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// usedFiles returns the files of the same package that declare what this one uses.
func usedFiles(s *source) map[string]bool {
	used := map[string]bool{}
	ast.Inspect(s.AST, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		if !ok {
			return true
		}
		o := s.Info.Uses[id]
		if o == nil || o.Pkg() == nil || !strings.HasSuffix(o.Pkg().Path(), s.Dir()) || !declaredOutside(o) {
			return true
		}
		if file := s.Fset.Position(o.Pos()).Filename; path.Dir(file) == s.Dir() && file != s.Path {
			used[file] = true
		}
		return true
	})
	return used
}

// declaredOutside reports whether an object is no local variable, parameter or label.
func declaredOutside(o types.Object) bool {
	return o.Parent() == nil || o.Parent() == o.Pkg().Scope()
}

// mostFields returns how many fields the largest struct of a file has, which isn't a list of options.
func mostFields(s *source) int {
	most := 0
	ast.Inspect(s.AST, func(n ast.Node) bool {
		t, ok := n.(*ast.TypeSpec)
		if !ok || slices.Contains(optionStructs, s.Dir()+"."+t.Name.Name) {
			return true
		}
		if st, ok := t.Type.(*ast.StructType); ok {
			most = max(most, st.Fields.NumFields())
		}
		return true
	})
	return most
}
