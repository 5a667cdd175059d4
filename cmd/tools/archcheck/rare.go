package main

import (
	"go/ast"
	"strconv"
)

// checkRareHook reports code outside the simulators that could switch on the hook of package rare. A released
// server then has no way to do so, whatever its input.
func checkRareHook(s *source) (all []finding) {
	// Users run package simtest, so only the tests in that tree may use the hook.
	if s.isTest() || below(s.Dir(), "sim") && !below(s.Dir(), simtest) {
		return nil
	}
	const reason = "only the simulators and tests may switch on the hook of package rare"
	local := ""
	for _, spec := range s.AST.Imports {
		if used, _ := strconv.Unquote(spec.Path.Value); used != modulePath+"/core/rare" {
			continue
		}
		local = "rare"
		if spec.Name != nil {
			all = append(all, s.at(spec.Pos(), "rare", "renamed import: %s", reason)...)
		}
	}
	ast.Inspect(s.AST, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		x, ok := sel.X.(*ast.Ident)
		if ok && (x.Name == local && sel.Sel.Name == "New" || x.Name == "config" && rareSets[sel.Sel.Name]) {
			all = append(all, s.at(sel.Pos(), "rare", "%s.%s: %s", x.Name, sel.Sel.Name, reason)...)
		}
		return true
	})
	return all
}

// rareSets holds the names in sim/internal/config from which a hook can be made.
var rareSets = map[string]bool{"RareSet": true, "DrawRare": true, "ParseRare": true}
