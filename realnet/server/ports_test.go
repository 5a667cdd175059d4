package server

import (
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// The previous process may need a moment to exit.
func TestPorts_OneThatIsTakenIsTriedAgain(t *testing.T) {
	taken := nettest.Listen(t, "127.0.0.1:0")
	var text nettest.LogBuffer
	log := slog.New(slog.NewTextHandler(&text, nil))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for !strings.Contains(text.String(), "port is in use, retrying") {
			time.Sleep(time.Millisecond)
		}
		_ = taken.Close() // an error shows in the next line
	}()
	l, err := sys.ListenOn(taken.Addr().String(), "client", log, time.Hour)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	<-ended
	require.Equal(t, 1, strings.Count(text.String(), "port is in use, retrying"), "one line: %s", text.String())
}

// Limit: Time to wait for a port that is in use
func TestPorts_TheErrorNamesTheProcessThatHasThePort(t *testing.T) {
	taken := nettest.Listen(t, "127.0.0.1:0")
	defer func() { require.NoError(t, taken.Close()) }()
	_, err := sys.ListenOn(taken.Addr().String(), "client", slog.New(slog.DiscardHandler), 0)
	require.True(t, errors.Is(err, syscall.EADDRINUSE), "%v", err)
	require.Regexp(t, ` by server\.test, process \d+$`, err.Error())
}
