package core

import "fmt"

// A Bug identifies an injected bug, which deliberately weakens one rule of the implementation to
// verify that the checks detect the violation. Injected bugs exist only in binaries built with the
// tag "mutants".
type Bug int

// BugInfo describes an injected bug. It is one row of the table in bugs.go.
type BugInfo struct {
	Name string // the name to pass to Inject
	// Run specifies the run that detects the bug. It is "seed [PROFILE:]N", "schedule", "scenario NAME",
	// "explorer BOUNDS", "test NAME [PACKAGE]", "e2e NAME SUITE", "server" (see ServerBugs), or
	// the arguments of an arakoon-sim command.
	Run string
	// Checks lists the simulator checks that are expected to fail in that run, separated by commas.
	// If it is empty, any failure counts.
	Checks string
	Leaves string // description of the faulty behaviour
	Rare   bool   // the bug is a real one that measures the yield of a sweep
}

var (
	bugs     []BugInfo
	injected []bool
)

// bug registers an injected bug and returns its identifier.
func bug(name, run, checks, leaves string) Bug {
	bugs = append(bugs, BugInfo{Name: name, Run: run, Checks: checks, Leaves: leaves})
	injected = append(injected, false)
	return Bug(len(bugs) - 1)
}

// rareBug is like bug, and sets BugInfo.Rare.
func rareBug(name, run, checks, leaves string) Bug {
	b := bug(name, run, checks, leaves)
	bugs[b].Rare = true
	return b
}

// Inject enables the named bug. It returns an error if there is no such bug. It must not be called
// while a node is running on another goroutine.
func Inject(name string) error {
	for b := range bugs {
		if bugs[b].Name == name {
			injected[b] = true
			return nil
		}
	}
	return fmt.Errorf("core: unknown injected bug %q", name)
}

// ClearInjectedBugs disables all injected bugs.
func ClearInjectedBugs() { clear(injected) }

// InjectableBugs returns the descriptions of all bugs that can be injected.
func InjectableBugs() []BugInfo { return bugs }

// ServerBugs returns the descriptions of the bugs whose run is "server". They are left to the
// whole-server simulation in package sim/simtest/internal/wholeserver, and the table lists no seed for them.
func ServerBugs() []BugInfo {
	var selected []BugInfo
	for _, b := range bugs {
		if b.Run == "server" {
			selected = append(selected, b)
		}
	}
	return selected
}

// Injected reports whether bug b is enabled.
func Injected(b Bug) bool { return injected[b] }
