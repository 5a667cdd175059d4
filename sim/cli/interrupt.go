package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
)

// untilSignal returns a context that is cancelled on SIGINT or SIGTERM, and a function that
// releases it. The context's cause is the exitError for the signal. A second signal terminates the
// process as usual.
func untilSignal(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			cancel(exitError(128 + int(s.(syscall.Signal))))
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}

// signalled returns the exitError for the signal that cancelled ctx, or nil if ctx was not
// cancelled by a signal.
func signalled(ctx context.Context) error {
	var code exitError
	if ctx.Err() != nil && errors.As(context.Cause(ctx), &code) {
		return code
	}
	return nil
}
