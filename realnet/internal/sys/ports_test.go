package sys

import (
	"bytes"
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPorts_InTheEphemeralRangeCauseAWarning(t *testing.T) {
	root := t.TempDir()
	write(t, root, "proc/sys/net/ipv4/ip_local_port_range", "32768\t60999\n")
	write(t, root, "proc/sys/net/ipv4/ip_local_reserved_ports", "40000,48270-48279\n")
	for port, warned := range map[string]bool{"4000": false, "32767": false, "32768": true, "40000": false, "40001": true,
		"48270": false, "48279": false, "48280": true, "60999": true, "61000": false, "0": false} {
		var text bytes.Buffer
		WarnOutgoing(root, net.JoinHostPort("10.0.0.1", port), "client", slog.New(slog.NewTextHandler(&text, nil)))
		require.Equal(t, warned, text.Len() > 0, "port %s: %s", port, &text)
	}
	low, high := OutgoingPorts(t.TempDir())
	require.Greater(t, low, high, "where nothing is known nothing is warned of")
}
