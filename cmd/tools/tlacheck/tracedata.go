package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/spectrace"
)

// clusterSize is the number of nodes and voters in a run. These are constants of the specification,
// so all runs in one invocation of TLC must have the same size.
type clusterSize struct{ nodes, voters int }

func (s clusterSize) String() string { return fmt.Sprintf("%d nodes, %d voters", s.nodes, s.voters) }

// batch is a sequence of runs that a single invocation of TLC validates.
type batch struct {
	clusterSize
	runs []*sampled
}

// lines returns the total number of trace lines, including the Reset line that precedes each run.
func (b *batch) lines() int {
	n := len(b.runs)
	for _, r := range b.runs {
		n += len(r.Lines)
	}
	return n
}

// tupleLines is the maximum number of records per tuple in the generated module. It is limited
// because TLC parses tuples recursively.
const tupleLines = 500

// module returns the source of the TLA+ module TLogCoreTraceData, which defines the batch as a
// sequence of records.
func (b *batch) module() string {
	var out strings.Builder
	ballots, instances := 1, 1
	var records []string
	for _, r := range b.runs {
		ballots = max(ballots, r.Ballots)
		instances = max(instances, r.Instances)
		records = append(records, `[a |-> "Reset", n |-> 1]`)
		for i := range r.Lines {
			records = append(records, record(&r.Lines[i]))
		}
	}
	fmt.Fprintf(&out, "---- MODULE TLogCoreTraceData ----\nEXTENDS Integers, Sequences\nTraceMaxInst == %d\nTraceMaxBallot == %d\n", instances, ballots)
	var tuples []string
	for len(records) > 0 {
		n := min(tupleLines, len(records))
		name := "T" + strconv.Itoa(len(tuples))
		fmt.Fprintf(&out, "%s == <<\n%s>>\n", name, strings.Join(records[:n], ",\n"))
		tuples = append(tuples, name)
		records = records[n:]
	}
	fmt.Fprintf(&out, "Trace == %s\n====\n", strings.Join(tuples, ` \o `))
	return out.String()
}

// record formats a trace line as a TLA+ record.
func record(l *spectrace.Line) string {
	parts := []string{fmt.Sprintf("a |-> %q", l.Action), fmt.Sprintf("n |-> %d", l.Node)}
	for i := range l.Fields {
		f := &l.Fields[i]
		v := f.Value()
		if f.List {
			v = "<<" + strings.Trim(v, "[]") + ">>"
		}
		parts = append(parts, f.Name+" |-> "+v)
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

var constantOf = regexp.MustCompile(`(?m)^  (Node|Voter|Crasher|Standing) = .*$`)

// config returns the TLC configuration in text with its node constants set for cluster size s.
func (s clusterSize) config(text string) string {
	set := func(n int) string {
		var all []string
		for i := 1; i <= n; i++ {
			all = append(all, strconv.Itoa(i))
		}
		return "{" + strings.Join(all, ", ") + "}"
	}
	values := map[string]string{"Node": set(s.nodes), "Voter": set(s.voters), "Crasher": set(s.nodes), "Standing": strconv.Itoa(s.voters)}
	return constantOf.ReplaceAllStringFunc(text, func(line string) string {
		name := constantOf.FindStringSubmatch(line)[1]
		return "  " + name + " = " + values[name]
	})
}

// write copies the specifications into folder and generates the configuration and trace module for
// the batch.
func (b *batch) write(specs, folder string) error {
	files, err := filepath.Glob(filepath.Join(specs, "TLog*.tla"))
	if err != nil {
		return err
	}
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, filepath.Base(f)), text, 0o644)
		}
		if err != nil {
			return err
		}
	}
	text, err := os.ReadFile(filepath.Join(specs, "TLogCoreTrace.cfg"))
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(folder, "TLogCoreTrace.cfg"), []byte(b.config(string(text))), 0o644); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "TLogCoreTraceData.tla"), []byte(b.module()), 0o644)
}
