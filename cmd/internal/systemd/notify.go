// Package systemd reports the state of a node to the service manager using the sd_notify(3)
// protocol, if the environment variable NOTIFY_SOCKET is set. It also starts a node that has just been
// installed.
package systemd

import (
	"fmt"
	"net"
	"os"
	"time"
)

// sendTimeout limits how long a notification blocks if systemd is not reading from its socket.
const sendTimeout = time.Second

func socket() string { return os.Getenv("NOTIFY_SOCKET") }

func notify(message string) error {
	// Both systemd and package net treat a leading @ as an abstract socket name.
	c, err := net.Dial("unixgram", socket())
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	_ = c.SetWriteDeadline(time.Now().Add(sendTimeout)) // fails only on a closed socket
	_, err = c.Write([]byte(message))
	return err
}

// ExtendStart sets the status line of a node that is still starting, and asks systemd to wait for the given time.
func ExtendStart(status string, wait time.Duration) {
	// Without systemd, or if it misses the message, the node is no worse off than without the request.
	_ = notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=%s", wait.Microseconds(), status))
}
