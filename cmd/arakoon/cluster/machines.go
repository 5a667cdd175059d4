package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Machines come and go in the cluster's file only. Nodes that run don't read it again, and
// which of them vote is changed by "arakoon member".

// Add gives the file one more node, which isn't started.
func (c *Cluster) Add(name, datacentre string) error {
	ports, err := FreePorts(3)
	if err != nil {
		return err
	}
	return c.edit(func(text string) string {
		return withNodes(text, append(c.Names(), name)) + nodeSection(c.opts, name, datacentre, ports)
	})
}

// Drop takes a node that doesn't run out of the file. Its folder stays.
func (c *Cluster) Drop(name string) error {
	if c.PID(name) != 0 {
		return fmt.Errorf("node %s still runs", name)
	}
	rest := slices.DeleteFunc(c.Names(), func(n string) bool { return n == name })
	return c.edit(func(text string) string { return withNodes(withoutSection(text, name), rest) })
}

// Set adds an option to [global].
func (c *Cluster) Set(s Setting) error {
	return c.edit(func(text string) string {
		return strings.Replace(text, "[global]\n", fmt.Sprintf("[global]\n%s = %s\n", s.Key, s.Value), 1)
	})
}

// WriteTwin writes a copy of the file into another folder, for Open. There one node has other
// ports and an empty home: a second machine under the same name.
func (c *Cluster) WriteTwin(name, dir string) error {
	text, err := os.ReadFile(c.ConfigPath())
	if err != nil {
		return err
	}
	ports, err := FreePorts(3)
	if err != nil {
		return err
	}
	opts := c.opts
	if opts.Dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	twin := withoutSection(string(text), name) + nodeSection(opts, name, c.Config().Node(name).Datacentre, ports)
	return os.WriteFile(filepath.Join(dir, ConfigName), []byte(twin), 0o644)
}

// edit replaces the file in one step: a node that was just started may be reading it.
func (c *Cluster) edit(change func(text string) string) error {
	path := c.ConfigPath()
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", []byte(change(string(text))), 0o644); err != nil {
		return err
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	return c.load(path)
}

func withNodes(text string, names []string) string {
	return regexp.MustCompile(`(?m)^cluster = .*$`).ReplaceAllLiteralString(text, "cluster = "+strings.Join(names, ", "))
}

// withoutSection takes out what nodeSection wrote.
func withoutSection(text, name string) string {
	return regexp.MustCompile(`\n\[`+regexp.QuoteMeta(name)+`\]\n(.+\n)*`).ReplaceAllLiteralString(text, "")
}
