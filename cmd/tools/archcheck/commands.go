package main

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
)

// commandTrees lists the code of the arakoon command to which commandBans applies.
var commandTrees = []string{"cmd/arakoon/cli", "cmd/internal", "realnet/certs/authority"}

// commandBans lists functions that commands must not use, and the names of the packages that may.
var commandBans = []struct {
	rule   string
	funcs  []string
	except []string
	reason string
}{
	// Nodes have their own identity, and the legacy command line has its own flags. Package configfile
	// compares the files of a machine, and connects with none of them.
	{"config", []string{"config.Load", "config.LoadClient"},
		[]string{"connect", "serve", "localcluster", "legacy", "configfile"},
		"load the file through package connect, which applies the caller's credentials"},
	// These packages write only to directories that they have created, or that "arakoon dev" has checked.
	{"paths", []string{"os.Chmod", "os.Chown", "os.Create", "os.Lchown", "os.Link", "os.Mkdir", "os.MkdirAll",
		"os.OpenFile", "os.Rename", "os.Truncate", "os.WriteFile"}, []string{"localcluster", "systemd", "uiproxy"},
		"use package safepath, because another user may control the path"},
}

func checkCommandBans(s *source) (all []finding) {
	if s.isTest() || !slices.ContainsFunc(commandTrees, func(tree string) bool { return below(s.Dir(), tree) }) {
		return nil
	}
	for node := range ast.Preorder(s.AST) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		name := types.ExprString(selector)
		for _, ban := range commandBans {
			if slices.Contains(ban.funcs, name) && !slices.Contains(ban.except, path.Base(s.Dir())) {
				all = append(all, s.at(node.Pos(), ban.rule, "%s: %s", name, ban.reason)...)
			}
		}
	}
	return all
}
