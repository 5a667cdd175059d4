// Package systemd tells the service manager how a node is, by the protocol of sd_notify(3). Without
// NOTIFY_SOCKET in the environment it does nothing.
package systemd

import (
	"net"
	"os"
	"time"
)

// sendTimeout bounds the wait for a manager that doesn't read.
const sendTimeout = time.Second

func socket() string { return os.Getenv("NOTIFY_SOCKET") }

func notify(message string) error {
	c, err := net.Dial("unixgram", socket()) // a leading @ is an abstract name for both
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()                    // a datagram has left, or Write has failed
	_ = c.SetWriteDeadline(time.Now().Add(sendTimeout)) // fails only on a closed socket
	_, err = c.Write([]byte(message))
	return err
}
