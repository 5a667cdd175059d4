package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/model/spec"
)

// compareGraphs implements --oracle. It compares the state graphs that package model/spec
// enumerates with those that TLC generates from tla/TLogPaxos.tla, which must have the same states,
// transitions and action labels. It returns true if any graph differs or if no model was selected.
func compareGraphs(ctx context.Context, s settings) (bool, error) {
	c, err := newChecker(ctx, s)
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(c.work)
	models, equal := 0, 0
	for k := range spec.Models {
		m := &spec.Models[k]
		if !wanted(m, s.models) {
			continue
		}
		models++
		if err := c.compare(ctx, m); err != nil {
			fmt.Printf("%s: %v\n", m.Name, err)
			continue
		}
		equal++
	}
	fmt.Printf("oracle models=%d equal=%d\n", models, equal)
	return models == 0 || equal < models, nil
}

func wanted(m *spec.Model, which string) bool {
	return which == "all" || which == "quick" && m.Quick || strings.Contains(","+which+",", ","+m.Name+",")
}

// compare generates the state graph of m with both TLC and model/spec, and returns an error if they
// differ.
func (c *checker) compare(ctx context.Context, m *spec.Model) error {
	began := time.Now()
	dump := filepath.Join(c.work, m.Name+".dot")
	defer os.Remove(dump)
	if err := c.dumpGraph(ctx, m, dump); err != nil {
		return err
	}
	f, err := os.Open(dump)
	if err != nil {
		return err
	}
	defer f.Close()
	tlc, err := readDump(f)
	if err != nil {
		return err
	}
	ours, found, err := walk(m)
	if err != nil {
		return err
	}
	if more, less := differ(ours.states, tlc.states); more+less > 0 {
		return fmt.Errorf("state graphs differ: %d states only in model/spec, %d only in TLC", more, less)
	}
	if more, less := differ(ours.edges, tlc.edges); more+less > 0 {
		return fmt.Errorf("state graphs differ: %d transitions only in model/spec, %d only in TLC", more, less)
	}
	fmt.Printf("%s equal %v seconds=%.0f\n", m.Name, found, time.Since(began).Seconds())
	return nil
}

// differ returns the number of elements that are only in a (more) and the number that are only in b
// (less).
func differ[T comparable](a, b map[T]bool) (more, less int) {
	for x := range a {
		if !b[x] {
			more++
		}
	}
	for x := range b {
		if !a[x] {
			less++
		}
	}
	return more, less
}

// dumpGraph runs TLC on m and writes the state graph to the file dump in DOT format.
func (c *checker) dumpGraph(ctx context.Context, m *spec.Model, dump string) error {
	cfg := filepath.Join(c.work, m.Name+".cfg")
	if err := os.WriteFile(cfg, []byte(m.Config.TLC()), 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, c.java, "-Xmx3g", "-XX:+UseSerialGC", "-cp", c.jar, "tlc2.TLC", "-workers", "1", "-deadlock",
		"-metadir", c.work, "-dump", "dot,actionlabels", dump, "-config", cfg, "TLogPaxos.tla")
	cmd.Dir = c.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("TLC: %w\n%s", err, out)
	}
	return nil
}
