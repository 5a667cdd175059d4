package harness

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// A Relay starts a TCP proxy for an address, and returns the address of the proxy. Both addresses
// have the form 127.0.0.1:port.
type Relay func(to string) string

// Delay returns a Relay whose proxies delay each direction by oneWay, without limiting the bandwidth.
// They accept connections until the test ends.
func Delay(t testing.TB, oneWay time.Duration) Relay {
	return func(to string) string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		go func() {
			for {
				caller, err := listener.Accept()
				if err != nil {
					return
				}
				server, err := net.Dial("tcp", to)
				if err != nil {
					_ = caller.Close() // The server has not started yet.
					continue
				}
				go copyDelayed(caller, server, oneWay)
				go copyDelayed(server, caller, oneWay)
			}
		}()
		return listener.Addr().String()
	}
}

// copyDelayed writes each byte of src to dst the given time after it has arrived, and then closes dst.
func copyDelayed(dst, src net.Conn, delay time.Duration) {
	type piece struct {
		bytes []byte
		due   time.Time
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		buffer := make([]byte, 64<<10)
		for {
			n, err := src.Read(buffer)
			if err != nil {
				return
			}
			pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		_, _ = dst.Write(p.bytes) // If dst has failed, the opposite direction closes src.
	}
	_ = dst.Close()
}

// StartWithRelays starts the nodes so that they reach each other only through the proxies of relay.
func StartWithRelays(t testing.TB, c *localcluster.Cluster, relay Relay) {
	t.Helper()
	portLine := func(address string) string {
		_, port, err := net.SplitHostPort(address)
		require.NoError(t, err)
		return "messaging_port = " + port + "\n"
	}
	for _, name := range c.Names() {
		var replacements []string
		for _, peer := range c.Config().Nodes {
			if peer.Name != name {
				direct := fmt.Sprint("127.0.0.1:", peer.MessagingPort)
				replacements = append(replacements, portLine(direct), portLine(relay(direct)))
			}
		}
		// The configuration file is changed only until the node has read it.
		var original string
		require.NoError(t, c.Edit(func(text string) string {
			original = text
			return strings.NewReplacer(replacements...).Replace(text)
		}))
		require.NoError(t, c.Start(name))
		require.NoError(t, Poll(t.Context(), Timeout, func() error {
			require.NoError(t, c.Failed())
			_, err := c.Brief(t.Context(), name)
			return err
		}))
		require.NoError(t, c.Edit(func(string) string { return original }))
	}
}
