package load

import (
	"context"
	"errors"
	"time"
)

// Measure lets the clients run for a while after a warm-up, and returns that while's
// window. beside is called when it begins; nil: nothing.
func (w *Closed) Measure(ctx context.Context, warm, d time.Duration, beside func()) (Window, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.Recorder = NewRecorder()
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	if err := Wait(ctx, warm, ended); err != nil {
		return Window{}, err
	}
	done := make(chan struct{})
	w.Recorder.Take()
	go func() {
		defer close(done)
		if beside != nil {
			beside()
		}
	}()
	if err := Wait(ctx, d, ended); err != nil {
		return Window{}, err
	}
	window := w.Recorder.Take()
	cancel()
	<-done
	return window, <-ended
}

// Wait waits a while, unless what runs meanwhile ends before.
func Wait(ctx context.Context, d time.Duration, ended <-chan error) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case err := <-ended:
		return errors.Join(errors.New("the load ended too early"), err)
	}
}
