package main

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// expectation is the result that TLC should produce for a model.
type expectation string

const (
	// expectHolds means that every reachable state satisfies every property.
	expectHolds expectation = "holds"
	// expectRefuted means that the named property is violated because the model omits a protocol
	// rule.
	expectRefuted expectation = "refuted"
	// expectReached means that the named "Never..." property is violated, which shows that the
	// model is large enough to reach the behaviour in question.
	expectReached expectation = "reached"
	// expectSampled means that random simulation finds no violation. It is used for state spaces
	// that are too large to check exhaustively.
	expectSampled expectation = "sampled"
)

// Models in the short tier are checked on every change to the specifications. The nightly tier
// holds the quick models whose properties the proof covers, and the tie to the proved module. Models
// in the long tier are checked only on request.
const (
	tierShort   = "short"
	tierNightly = "nightly"
	tierLong    = "long"
)

// model describes a bounded model and its expected result. It corresponds to one line of
// models.txt.
type model struct {
	Name     string // MODULE/NAME, which is also the path of the configuration below models
	Tier     string
	Expect   expectation
	Property string // property expected to fail, or "-" for none
	States   int64  // number of distinct states, or of random walks for a sampled model
	// Depth is the expected depth of the state graph or length of the counterexample, in states. It
	// is not checked if it is 0.
	Depth   int
	Seconds int    // measured CPU time, used to start the slowest models first
	Fault   string // name of the bug injected into the model, or "-" for none
}

// columns is the number of columns in models.txt.
const columns = 8

// readModels parses models.txt. Each line describes one model in whitespace-separated columns, and
// "#" starts a comment.
func readModels(r io.Reader) ([]model, error) {
	var all []model
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) == 0 {
			continue
		}
		m, err := parseModel(fields)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		if slices.ContainsFunc(all, func(o model) bool { return o.Name == m.Name }) {
			return nil, fmt.Errorf("line %d: model %s is listed twice", n, m.Name)
		}
		all = append(all, m)
	}
	return all, lines.Err()
}

func parseModel(fields []string) (model, error) {
	if len(fields) != columns {
		return model{}, fmt.Errorf("got %d columns, want %d", len(fields), columns)
	}
	m := model{Name: fields[0], Tier: fields[1], Expect: expectation(fields[2]), Property: fields[3], Fault: fields[7]}
	if m.Tier != tierShort && m.Tier != tierNightly && m.Tier != tierLong {
		return model{}, fmt.Errorf("%s: unknown tier %q", m.Name, m.Tier)
	}
	fails := m.Expect == expectRefuted || m.Expect == expectReached
	if !fails && m.Expect != expectHolds && m.Expect != expectSampled {
		return model{}, fmt.Errorf("%s: unknown expectation %q", m.Name, m.Expect)
	}
	if fails != (m.Property != "-") {
		return model{}, fmt.Errorf("%s: a property must be given if and only if the expectation is refuted or reached", m.Name)
	}
	if (m.Expect == expectRefuted) && m.Fault == "-" {
		return model{}, fmt.Errorf("%s: a refuted model must name its injected bug", m.Name)
	}
	var err error
	if m.States, err = strconv.ParseInt(fields[4], 10, 64); err != nil {
		return model{}, fmt.Errorf("%s: states: %w", m.Name, err)
	}
	if m.Depth, err = strconv.Atoi(fields[5]); err != nil {
		return model{}, fmt.Errorf("%s: depth: %w", m.Name, err)
	}
	if m.Seconds, err = strconv.Atoi(fields[6]); err != nil {
		return model{}, fmt.Errorf("%s: seconds: %w", m.Name, err)
	}
	return m, nil
}

// line formats m as a line of models.txt.
func (m model) line() string {
	return fmt.Sprintf("%-55s %-7s %-8s %-27s %7d %5d %5d %s",
		m.Name, m.Tier, m.Expect, m.Property, m.States, m.Depth, m.Seconds, m.Fault)
}

// loadModels reads models.txt from dir and verifies that it matches the files in that directory.
func loadModels(dir string) ([]model, error) {
	f, err := os.Open(filepath.Join(dir, "models.txt"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, err := readModels(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return all, matchFiles(dir, all)
}

// matchFiles verifies that the files of every listed model exist, and that every configuration file
// is listed. An unlisted model would never be checked.
func matchFiles(dir string, all []model) error {
	listed := map[string]bool{}
	for _, m := range all {
		listed[m.config()] = true
		for _, name := range []string{m.config(), m.spec()} {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				return fmt.Errorf("model %s: %w", m.Name, err)
			}
		}
	}
	return fs.WalkDir(os.DirFS(dir), "models", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && path.Ext(name) == ".cfg" && !listed[name] {
			return fmt.Errorf("%s is not listed in models.txt", filepath.Join(dir, name))
		}
		return err
	})
}

// config returns the path of the model's configuration, relative to the specifications.
func (m model) config() string { return "models/" + m.Name + ".cfg" }

// spec returns the file name of the model's module.
func (m model) spec() string { return path.Dir(m.Name) + ".tla" }

// choose returns the models named in only or, if only is empty, the models of the given tier ("all"
// selects every tier). The slowest models come first, so that the parallel workers finish at about
// the same time.
func choose(all []model, tier string, only []string) ([]model, error) {
	var chosen []model
	for _, m := range all {
		if len(only) == 0 && (tier == "all" || m.Tier == tier) || slices.Contains(only, m.Name) {
			chosen = append(chosen, m)
		}
	}
	if len(chosen) == 0 || len(only) > len(chosen) {
		return nil, fmt.Errorf("no such tier or model: tier %q, models %q", tier, only)
	}
	slices.SortStableFunc(chosen, func(a, b model) int { return b.Seconds - a.Seconds })
	return chosen, nil
}
