package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// command runs a verb of arakoon on the cluster's file, as an operator would, and returns what
// it prints. An error has what it complained of.
func (t *torture) command(ctx context.Context, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, t.binary, append(args, "--config", t.cluster.ConfigPath())...).Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("arakoon %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)+string(exit.Stderr)))
	}
	return out, err
}

// onEach runs a command for every node, whose name is its last argument.
func (t *torture) onEach(ctx context.Context, args ...string) error {
	for _, name := range t.cluster.Names() {
		if _, err := t.command(ctx, append(args, name)...); err != nil {
			return err
		}
	}
	return nil
}

// until tries until there is no error, a node has ended by itself, or the time is over.
func (t *torture) until(ctx context.Context, try func() error) error {
	for why := try(); why != nil; why = try() {
		if err := t.cluster.Failed(); err != nil {
			return err
		}
		if sleep(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("the time is over: %w", why)
		}
	}
	return nil
}

// ready waits until a node says that it is.
func (t *torture) ready(ctx context.Context, name string) error {
	return t.until(ctx, func() error { return t.cluster.Ready(ctx, name) })
}

// healthy waits until "node health" is ok on all nodes.
func (t *torture) healthy(ctx context.Context) error {
	return t.until(ctx, func() error { return t.onEach(ctx, "node", "health") })
}

// memberIDs returns those of the voters, by name.
func (t *torture) memberIDs(ctx context.Context) (map[string]uint32, error) {
	out, err := t.command(ctx, "member", "ls", "-o", "json")
	if err != nil {
		return nil, err
	}
	var list struct {
		Members []struct {
			Name  string
			Voter bool
			ID    uint32 `json:"member_id"`
		}
	}
	err = json.Unmarshal(out, &list)
	ids := map[string]uint32{}
	for _, m := range list.Members {
		if m.Voter {
			ids[m.Name] = m.ID
		}
	}
	return ids, err
}

func (t *torture) stopAll() (err error) {
	for _, name := range t.cluster.Names() {
		err = errors.Join(err, t.cluster.Stop(name))
	}
	return err
}

// verify stops all nodes, and checks every checksum of their logs and stores.
func (t *torture) verify(ctx context.Context) error {
	err := errors.Join(t.stopAll(), t.onEach(ctx, "log", "verify", "--node"), t.onEach(ctx, "store", "check", "--node"))
	if err == nil {
		t.print("all logs and stores verify clean")
	}
	return err
}
