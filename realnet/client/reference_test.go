package client

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// For an alias, go doc prints only the comment, so that must list the fields and the methods.
func TestTheCommentOfEachAliasListsItsFieldsAndMethods(t *testing.T) {
	aliases := map[string]any{"Option": new(Option), "Entry": new(Entry), "Bound": new(Bound),
		"ResumeToken": new(ResumeToken), "Batch": new(Batch), "Change": new(Change)}
	comments := aliasComments(t)
	require.Len(t, comments, len(aliases), "add each new alias to this test")
	for name, comment := range comments {
		pointer := reflect.TypeOf(aliases[name])
		for field := range pointer.Elem().Fields() {
			assert.Contains(t, comment, "\t"+field.Name+" ", name)
		}
		for method := range pointer.Methods() {
			assert.Contains(t, comment, "\t"+method.Name+"(", name)
		}
	}
}

// aliasComments returns the doc comments of the exported aliases by their names.
func aliasComments(t *testing.T) map[string]string {
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)
	comments := map[string]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		require.NoError(t, err)
		var declaration *ast.GenDecl
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.GenDecl:
				declaration = node
			case *ast.TypeSpec:
				if node.Assign.IsValid() && node.Name.IsExported() {
					comments[node.Name.Name] = declaration.Doc.Text()
				}
			}
		}
	}
	return comments
}
