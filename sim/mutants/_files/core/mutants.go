package core

import "fmt"

// A Bug is a planted one: it weakens a rule, so that checks can be shown to notice.
// Bugs exist only in a build with the tag "mutants".
type Bug int

// BugInfo is a line of the table (bugs.go).
type BugInfo struct {
	Name   string // as Plant takes it
	Run    string // how to show it: a command of arakoon-sim, "test NAME [PACKAGE]", or "e2e NAME SUITE"
	Checks string // that fire then, separated by commas; "": the run has its own
	Leaves string // what the bug leaves out
}

var (
	bugs    []BugInfo
	planted []bool
)

// bug adds a line to the table.
func bug(name, run, checks, leaves string) Bug {
	bugs = append(bugs, BugInfo{name, run, checks, leaves})
	planted = append(planted, false)
	return Bug(len(bugs) - 1)
}

// Plant switches the bug of that name on.
func Inject(name string) error {
	for b := range bugs {
		if bugs[b].Name == name {
			planted[b] = true
			return nil
		}
	}
	return fmt.Errorf("core: no planted bug is called %q", name)
}

// ClearInjectedBugs switches every planted bug off.
func ClearInjectedBugs() { clear(planted) }

// InjectableBugs lists all planted bugs.
func InjectableBugs() []BugInfo { return bugs }

// Planted reports whether a bug is switched on.
func Injected(b Bug) bool { return planted[b] }
