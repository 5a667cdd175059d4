package harness

import (
	"context"
	"fmt"
	"time"
)

const pollInterval = 20 * time.Millisecond

// Poll calls check repeatedly until it returns nil. If the timeout expires or ctx ends first, Poll
// returns an error that wraps the last error of check.
func Poll(ctx context.Context, timeout time.Duration, check func() error) error {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := check()
		if err == nil {
			return nil
		}
		if Sleep(ctx, pollInterval) != nil {
			return fmt.Errorf("after %v: %w", time.Since(start).Round(time.Millisecond), err)
		}
	}
}

// Sleep waits for the duration d. It returns the error of ctx if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
