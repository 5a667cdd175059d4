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

func TestReadyWithoutAMasterThenStopping(t *testing.T) {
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

	stopping := Announce(func() replica.Status { return replica.Status{Name: "n0"} }, slog.Default())
	require.Equal(t, "READY=1\nSTATUS=n0 has no master. Next: arakoon status", next())
	stopping()
	for next() != "STOPPING=1\nSTATUS=stopping" { // on a slow machine a status comes first
	}
}
