package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// patience is how long anything may take: a command, an alert to fire or to end.
const patience = time.Minute

// command runs a program. An error has what it printed.
func command(ctx context.Context, name string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// exitCode is that of a command that has failed; else 0.
func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return 0
}

// until tries until there is no error, or the time is over.
func until(ctx context.Context, try func() error) error {
	end := time.Now().Add(patience)
	for why := try(); why != nil; why = try() {
		if sleep(ctx, 250*time.Millisecond) != nil || time.Now().After(end) {
			return fmt.Errorf("the time is over: %w", why)
		}
	}
	return nil
}

// repeat calls do in the background until ctx ends. What it returns waits for the last call.
func repeat(ctx context.Context, pause time.Duration, do func()) repair {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for do(); sleep(ctx, pause) == nil; {
			do()
		}
	}()
	return func(context.Context) error { <-done; return nil }
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
