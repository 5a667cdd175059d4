package server

import (
	"context"
	"io"
	"log/slog"
	"testing"
)

// stopped is a terminal that a user has paused with Ctrl-S when a node becomes master.
type stopped struct {
	slog.Handler
	goOn chan struct{}
}

func (s stopped) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "this node is master and serves requests" {
		<-s.goOn
	}
	return nil
}

func (s stopped) WithAttrs([]slog.Attr) slog.Handler { return s }

func TestServer_KeepsServingWhileItsLoggerIsBlocked(t *testing.T) {
	t.Parallel()
	log := stopped{slog.NewTextHandler(io.Discard, nil), make(chan struct{})}
	tr := newTrio(t, 3, func(_ int, c *Config) { c.Log = slog.New(log) })
	t.Cleanup(func() { close(log.goOn) })
	tr.write(0, 10)
	tr.converged(10)
}
