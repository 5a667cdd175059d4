package systemd

import (
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestStartingThenReadyWithoutAMasterThenStopping(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenPacket("unixgram", path)
	require.NoError(t, err)
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	next := func() string {
		b := make([]byte, 256)
		require.NoError(t, manager.SetReadDeadline(time.Now().Add(nettest.Timeout)))
		n, _, err := manager.ReadFrom(b)
		require.NoError(t, err)
		return string(b[:n])
	}

	ready := make(chan struct{})
	stopping := Announce(func() replica.Status { return replica.Status{Name: "n0"} }, ready, slog.Default())
	const status = "STATUS=n0 has no master. Next: arakoon status"
	const extension = "EXTEND_TIMEOUT_USEC=60000000\n" + status
	require.Equal(t, extension, next())
	close(ready)
	message := next()
	for message == extension {
		message = next()
	}
	require.Equal(t, "READY=1\n"+status, message)
	stopping()
	for next() != "STOPPING=1\nSTATUS=stopping" { // on a slow machine a status comes first
	}
}
