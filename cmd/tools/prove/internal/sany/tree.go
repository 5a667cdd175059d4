package sany

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// Module is a module that SANY has parsed without errors.
type Module struct {
	name string
	// symbols holds all declarations, definitions, parameters and built-in operators by their IDs. SANY
	// has resolved each use of a name to such an ID.
	symbols map[string]*element
	// root lists the declarations and definitions that are visible at the end of the module.
	root *element
}

// progress matches the lines that SANY and the JVM print if nothing is wrong.
var progress = regexp.MustCompile(`(?m)^(Semantic processing of module \w+|Picked up \w+_OPTIONS: .*)$`)

// Parse runs SANY on the file at path. java is the Java command, and jar contains the TLA+ tools. It
// returns an error if SANY prints an error or a warning.
func Parse(ctx context.Context, java, jar, path string) (*Module, error) {
	jar, err := filepath.Abs(jar)
	if err != nil {
		return nil, err
	}
	// SANY unpacks the standard modules into the temporary directory, so concurrent runs cannot share one.
	temporary, err := os.MkdirTemp("", "sany-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temporary)
	// The option -o skips the download of the XML schema.
	cmd := exec.CommandContext(ctx, java, "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+temporary, "-cp", jar,
		"tla2sany.xml.XMLExporter", "-o", filepath.Base(path))
	cmd.Dir = filepath.Dir(path)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	// After many semantic errors, SANY still exports a tree and exits with status 0.
	messages := bytes.TrimSpace(progress.ReplaceAll(stderr.Bytes(), nil))
	if err != nil || len(messages) > 0 {
		return nil, fmt.Errorf("SANY failed: %w", errors.Join(err, fmt.Errorf("%.2000s", messages)))
	}
	return decode(out)
}

func decode(text []byte) (*Module, error) {
	var document element
	if err := xml.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("reading the output of SANY: %w", err)
	}
	m := &Module{name: document.text("RootModule"), symbols: map[string]*element{}}
	for _, entry := range document.children("context") {
		symbol := entry.last()
		m.symbols[entry.text("UID")] = symbol
		if symbol.tag() == "ModuleNode" && symbol.name() == m.name {
			m.root = symbol
		}
	}
	if m.root == nil {
		return nil, fmt.Errorf("the output of SANY lacks the module %q", m.name)
	}
	return m, nil
}

// An element is a node of the XML document. An expression is a NumeralNode, a LetInNode, or an
// OpApplNode, which applies a symbol to any number of operands.
type element struct {
	XMLName  xml.Name
	Text     string     `xml:",chardata"`
	Children []*element `xml:",any"`
}

func (e *element) tag() string { return e.XMLName.Local }

// find returns the descendant to which the tags lead, or an empty element if there is none.
func (e *element) find(tags ...string) *element {
	for _, tag := range tags {
		k := slices.IndexFunc(e.Children, func(child *element) bool { return child.tag() == tag })
		if k < 0 {
			return &element{}
		}
		e = e.Children[k]
	}
	return e
}

// last returns the last child, or an empty element if there is none.
func (e *element) last() *element {
	if len(e.Children) == 0 {
		return &element{}
	}
	return e.Children[len(e.Children)-1]
}

func (e *element) text(tags ...string) string         { return e.find(tags...).Text }
func (e *element) children(tags ...string) []*element { return e.find(tags...).Children }

func (e *element) name() string         { return e.text("uniquename") }
func (e *element) module() string       { return e.text("location", "filename") }
func (e *element) operands() []*element { return e.children("operands") }
func (e *element) operatorID() string   { return e.find("operator").last().text("UID") }

func (e *element) line() int {
	line, _ := strconv.Atoi(e.text("location", "line", "begin")) // 0 stands for an unknown line
	return line
}

// isVariable reports whether e is the declaration of a variable.
func (e *element) isVariable() bool { return e.tag() == "OpDeclNode" && e.text("kind") == "3" }

// hasPrimes reports whether the expression depends on the next state. SANY gives constant expressions
// level 0, and expressions about one state level 1.
func (e *element) hasPrimes() bool {
	level := e.text("level")
	return level != "0" && level != "1"
}

// body returns the expression of a definition, a named assumption or a LET.
func (e *element) body() *element {
	if e.tag() == "AssumeDef" {
		return e.last()
	}
	return e.find("body").last()
}

// A bound is the part "x \in S" of a quantifier or a function.
type bound struct {
	id  string
	set *element
}

func (e *element) bounds() (all []bound) {
	for _, group := range e.children("boundSymbols") {
		set := group.last()
		for _, variable := range group.Children {
			if variable == set {
				break
			}
			if variable.tag() != "FormalParamNodeRef" {
				reject(e, "a %s of bound variables is not supported", variable.tag())
			}
			all = append(all, bound{variable.text("UID"), set})
		}
	}
	return all
}

// units returns the module's own top-level symbols that have the tag, in the order of their lines.
func (m *Module) units(tag string) (all []*element) {
	for _, reference := range m.root.Children {
		symbol := m.symbols[reference.text("UID")]
		if symbol != nil && symbol.tag() == "AssumeNode" {
			symbol = m.symbols[symbol.find("definition").last().text("UID")]
		}
		if symbol != nil && symbol.tag() == tag && symbol.module() == m.name {
			all = append(all, symbol)
		}
	}
	slices.SortStableFunc(all, func(a, b *element) int { return a.line() - b.line() })
	return all
}

// definition returns the body of the top-level definition or assumption with the given name.
func (m *Module) definition(name string) *element {
	all := slices.Concat(m.units("UserDefinedOpKind"), m.units("AssumeDef"))
	k := slices.IndexFunc(all, func(d *element) bool { return d.name() == name })
	if k < 0 {
		reject(m.root, "the module does not define %s", name)
	}
	return all[k].body()
}

// target returns the symbol that the expression applies, or an empty element if it applies none.
func (m *Module) target(e *element) *element {
	if symbol := m.symbols[e.operatorID()]; symbol != nil {
		return symbol
	}
	return &element{}
}

// operator returns SANY's name for the operator of the expression if that is built in or belongs to
// module Naturals, and otherwise "".
func (m *Module) operator(e *element) string {
	if symbol := m.target(e); symbol.tag() == "BuiltInKind" || symbol.module() == "Naturals" {
		return symbol.name()
	}
	return ""
}

// isDefinition reports whether the expression uses a definition of this module.
func (m *Module) isDefinition(e *element) bool {
	symbol := m.target(e)
	return symbol.tag() == "UserDefinedOpKind" && symbol.module() == m.name
}

// variable returns the ID of the variable that the expression consists of.
func (m *Module) variable(e *element) string {
	if !m.target(e).isVariable() {
		reject(e, "a variable is required here")
	}
	return e.operatorID()
}

// A rejection is the panic with which the translation ends at an unsupported expression.
type rejection struct{ error }

func reject(e *element, format string, args ...any) {
	panic(rejection{fmt.Errorf("line %d: %s", e.line(), fmt.Sprintf(format, args...))})
}
