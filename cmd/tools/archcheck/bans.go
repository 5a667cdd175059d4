package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// pureTrees lists the directory trees whose code runs inside the deterministic simulator. The
// behaviour of this code must depend only on its inputs.
var pureTrees = []string{"core", "kvstore", "model", "sim"}

// bannedImports lists the packages that deterministic code must not import. A path that ends in a
// slash matches all packages below it.
var bannedImports = []struct{ path, reason string }{
	{"os", "access files through core/disk, and pass settings in a Config"},
	{"os/", "deterministic code must not start processes or handle signals"},
	{"net", "deterministic code receives messages only through Step"},
	{"net/", "deterministic code receives messages only through Step"},
	{"syscall", "deterministic code must not make system calls"},
	{"golang.org/x/sys", "deterministic code must not make system calls"},
	{"io/ioutil", "access files through core/disk"},
	{"log", "deterministic code must emit trace events and leave logging to its caller"},
	{"log/", "deterministic code must emit trace events and leave logging to its caller"},
	{"math/rand", "use named streams derived from the seed"},
	{"crypto/rand", "use named streams derived from the seed, or pass a source of true randomness in a Config"},
	{"runtime", "behaviour that depends on the runtime cannot be replayed"},
	{"context", "deterministic code never blocks, so it has nothing to cancel"},
	{"sync", "a single goroutine owns each node, and shared views are immutable"},
	{"sync/", "a single goroutine owns each node, and shared views are immutable"},
}

// allowedImports lists the exceptions to bannedImports.
var allowedImports = []struct{ dir, path, reason string }{
	{"core/replica", "sync/atomic", "many goroutines read the published view and lease"},
	{"kvstore", "sync/atomic", "reference counts of immutable views that are shared between goroutines"},
	{"sim/internal/config", "sync/atomic", "the simulation of the whole server shares a rare.Hook between goroutines"},
	{"kvstore/function", "context", "a call forwards its context to the client"},
	{"sim/internal/whatif", "net/url", "it only parses the address of the page"},
}

// bannedFuncs lists the functions that deterministic code must not call or reference.
var bannedFuncs = []struct {
	pkg    string
	names  []string
	reason string
}{
	{"time", []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
		"take the current time as a core.Time argument"},
	{"math/rand/v2", []string{"Int", "IntN", "Int32", "Int32N", "Int64", "Int64N", "Uint", "UintN", "Uint32", "Uint32N",
		"Uint64", "Uint64N", "Float32", "Float64", "NormFloat64", "ExpFloat64", "N", "Perm", "Shuffle"},
		"use named streams derived from the seed"},
}

// pure reports whether the file must be deterministic. This applies to all files in pureTrees,
// except for package simtest, the simulator's command line and the run-time support for mutation
// testing.
func (s *source) pure() bool {
	if below(s.Dir(), simtest) || below(s.Dir(), simCLI) || below(s.Dir(), mutantSwitches) {
		return false
	}
	return slices.ContainsFunc(pureTrees, func(d string) bool { return below(s.Dir(), d) })
}

func checkBans(s *source) []finding {
	if s.isTest() || !s.pure() {
		return checkTestFile(s)
	}
	names := map[string]string{} // maps the local name of each import to its path
	// explained is the end position of the last checked range loop over a map. Loops nested inside
	// that loop need no comment of their own.
	explained := token.NoPos
	var all []finding
	for _, spec := range s.AST.Imports {
		used, _ := strconv.Unquote(spec.Path.Value)
		local := used[strings.LastIndex(used, "/")+1:]
		if used == "math/rand/v2" {
			local = "rand"
		}
		if spec.Name != nil {
			local = spec.Name.Name
		}
		names[local] = used
		all = append(all, s.checkBannedImport(spec.Pos(), used)...)
	}
	ast.Inspect(s.AST, func(n ast.Node) bool {
		switch loop, isRange := n.(*ast.RangeStmt); {
		case n == nil:
		case !isRange:
			all = append(all, s.checkNode(n, names)...)
		case loop.Pos() >= explained && s.rangesOverMap(loop.X):
			all = append(all, s.checkRange(loop)...)
			explained = loop.End()
		}
		return true
	})
	return all
}

func (s *source) checkBannedImport(p token.Pos, used string) []finding {
	for _, a := range allowedImports {
		if below(s.Dir(), a.dir) && used == a.path {
			return nil
		}
	}
	for _, b := range bannedImports {
		if used == b.path || strings.HasSuffix(b.path, "/") && strings.HasPrefix(used, b.path) {
			return s.at(p, "pure", "import of %s: %s", used, b.reason)
		}
	}
	return nil
}

// checkNode reports n if it is a construct that deterministic code must not use, such as a
// goroutine, a channel or floating point.
func (s *source) checkNode(n ast.Node, names map[string]string) []finding {
	switch n := n.(type) {
	case *ast.GoStmt:
		return s.at(n.Pos(), "pure", "go statement: deterministic code must return background work to its caller as a Job")
	case *ast.SelectStmt:
		return s.at(n.Pos(), "pure", "select statement: deterministic code must not block")
	case *ast.ChanType:
		return s.at(n.Pos(), "pure", "channel: deterministic code must use arguments and return values instead")
	case *ast.SendStmt:
		return s.at(n.Pos(), "pure", "channel send: deterministic code must use arguments and return values instead")
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			return s.at(n.Pos(), "pure", "channel receive: deterministic code must use arguments and return values instead")
		}
	case *ast.BasicLit:
		if n.Kind == token.FLOAT {
			return s.at(n.Pos(), "float", "floating point: use integers, because rounding may differ between machines")
		}
	case *ast.Ident:
		if n.Name == "float64" || n.Name == "float32" {
			return s.at(n.Pos(), "float", "floating point: use integers, because rounding may differ between machines")
		}
	case *ast.SelectorExpr:
		return s.checkBannedFunc(n, names)
	}
	return nil
}

func (s *source) checkBannedFunc(n *ast.SelectorExpr, names map[string]string) []finding {
	pkg, ok := n.X.(*ast.Ident)
	if !ok {
		return nil
	}
	if s.Dir() == "kvstore/function/functiontest" && n.Sel.Name == "Sleep" {
		return nil // in functiontest, Sleep only advances the virtual clock of a test
	}
	for _, b := range bannedFuncs {
		if names[pkg.Name] == b.pkg && slices.Contains(b.names, n.Sel.Name) {
			return s.at(n.Pos(), "pure", "%s.%s: %s", pkg.Name, n.Sel.Name, b.reason)
		}
	}
	return nil
}

// checkRange reports a range loop over a map unless it has a comment, which should explain why the
// iteration order does not matter. A comment on an outer loop also covers the loops nested in it.
func (s *source) checkRange(n *ast.RangeStmt) []finding {
	if s.hasComment(s.line(n.Pos())) {
		return nil
	}
	return s.at(n.Pos(), "maporder", "range over a map: sort the keys, or explain in a comment why the order does not matter")
}

func (s *source) rangesOverMap(x ast.Expr) bool {
	if call, ok := x.(*ast.CallExpr); ok {
		sel, ok := call.Fun.(*ast.SelectorExpr)
		if !ok {
			return false
		}
		pkg, ok := sel.X.(*ast.Ident)
		return ok && pkg.Name == "maps" && slices.Contains([]string{"Keys", "Values", "All"}, sel.Sel.Name)
	}
	if s.Info == nil {
		return false
	}
	t := s.Info.TypeOf(x)
	if t == nil {
		return false
	}
	_, isMap := t.Underlying().(*types.Map)
	return isMap
}

// hasComment reports whether a comment starts on the given line or ends on the line above.
func (s *source) hasComment(line int) bool {
	for _, group := range s.AST.Comments {
		first := s.line(group.Pos())
		last := s.line(group.End())
		if first == line || last == line-1 {
			return true
		}
	}
	return false
}

const noSkipReason = "tests must not be skipped, because that hides failures. " +
	"To shorten a slow test, run fewer rounds if testing.Short is true"

// checkTestFile reports skipped tests, and concurrent tests in deterministic packages that "make
// longtest" would not run with the race detector.
func checkTestFile(s *source) []finding {
	if !s.isTest() {
		return nil
	}
	all := append(s.checkConcurrentTestName(), s.checkShortReturn()...)
	ast.Inspect(s.AST, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		x, ok := sel.X.(*ast.Ident)
		if !ok {
			return true
		}
		// End-to-end tests may skip only through their harness, which turns a skip into a failure in CI.
		if slices.Contains([]string{"Skip", "Skipf", "SkipNow"}, sel.Sel.Name) && len(x.Name) <= 2 {
			all = append(all, s.at(n.Pos(), "noskip", "%s.%s: %s", x.Name, sel.Sel.Name, noSkipReason)...)
		}
		return true
	})
	return all
}

// checkShortReturn reports a test that returns if testing.Short is true. That is a skip which the
// output of go test does not even show.
func (s *source) checkShortReturn() (all []finding) {
	for _, decl := range s.AST.Decls {
		test, ok := decl.(*ast.FuncDecl)
		if !ok || !strings.HasPrefix(test.Name.Name, "Test") {
			continue
		}
		for _, statement := range test.Body.List {
			branch, ok := statement.(*ast.IfStmt)
			if !ok || types.ExprString(branch.Cond) != "testing.Short()" {
				continue
			}
			for _, inner := range branch.Body.List {
				if _, returns := inner.(*ast.ReturnStmt); returns {
					all = append(all, s.at(inner.Pos(), "noskip", "return: %s", noSkipReason)...)
				}
			}
		}
	}
	return all
}

// checkConcurrentTestName reports a test file in a deterministic package that starts goroutines but
// has no test with "Beside" in its name. The race detector slows these packages down tenfold, so
// "make longtest" enables it only for tests with that name.
func (s *source) checkConcurrentTestName() []finding {
	started := token.NoPos
	named := false
	ast.Inspect(s.AST, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			started = n.Pos()
		case *ast.SelectorExpr:
			if n.Sel.Name == "Go" {
				started = n.Pos()
			}
		case *ast.FuncDecl:
			named = named || strings.HasPrefix(n.Name.Name, "Test") && strings.Contains(n.Name.Name, "Beside")
		}
		return true
	})
	if started == token.NoPos || named || !s.pure() {
		return nil
	}
	return s.at(started, "raced", "this file starts a goroutine, so its concurrent tests need Beside in their names to be run with the race detector")
}
