package spectrace

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Line is one step of a trace. It contains the action, the node that performed it (numbered from
// 1), and the action's parameters. The fields are documented in tla/DESIGN.md.
type Line struct {
	Action string
	Node   int
	Fields []Field
}

// Field is a named value in a [Line]. The value is an integer, a list of integers, or a string.
type Field struct {
	Name string
	Ints []int
	List bool
	Word string // if not empty, the field is a string and Ints is ignored
}

func (l *Line) num(name string, v int) {
	l.Fields = append(l.Fields, Field{Name: name, Ints: []int{v}})
}

func (l *Line) list(name string, v []int) {
	l.Fields = append(l.Fields, Field{Name: name, Ints: v, List: true})
}

func (l *Line) word(name, v string) {
	l.Fields = append(l.Fields, Field{Name: name, Word: v})
}

// String returns the line as a JSON object.
func (l *Line) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, `{"a":%q,"n":%d`, l.Action, l.Node)
	for _, f := range l.Fields {
		fmt.Fprintf(&b, ",%q:%s", f.Name, f.Value())
	}
	return b.String() + "}"
}

// Value returns the field's value as JSON.
func (f *Field) Value() string {
	switch {
	case f.Word != "":
		return strconv.Quote(f.Word)
	case !f.List:
		return strconv.Itoa(f.Ints[0])
	}
	parts := make([]string, len(f.Ints))
	for i, v := range f.Ints {
		parts[i] = strconv.Itoa(v)
	}
	return "[" + strings.Join(parts, ",") + "]"
}

// Num returns the value of the named integer field, or 0 if the line has no such field.
func (l *Line) Num(name string) int {
	for i := range l.Fields {
		if f := &l.Fields[i]; f.Name == name && !f.List && f.Word == "" {
			return f.Ints[0]
		}
	}
	return 0
}

// List returns the value of the named list field, or nil if the line has no such field.
func (l *Line) List(name string) []int {
	for i := range l.Fields {
		if f := &l.Fields[i]; f.Name == name && f.List {
			return f.Ints
		}
	}
	return nil
}

// With returns a copy of the line in which the named field is set to ints.
func (l *Line) With(name string, ints ...int) Line {
	c := *l
	c.Fields = slices.Clone(l.Fields)
	for i := range c.Fields {
		if c.Fields[i].Name == name {
			c.Fields[i].Ints = ints
		}
	}
	return c
}
