package sys

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// PortWait is how long a node retries a port that is in use, and portRetry is the interval between
// attempts. The port may be held briefly by the previous process while it exits, or by an outgoing
// connection.
const (
	PortWait  = 5 * time.Second
	portRetry = 100 * time.Millisecond
)

// ListenOn listens on a TCP address, retrying for up to wait if the address is in use. The what
// argument names the port in log messages.
func ListenOn(addr, what string, log *slog.Logger, wait time.Duration) (net.Listener, error) {
	WarnOutgoing("/", addr, what, log)
	for began, warned := time.Now(), false; ; time.Sleep(portRetry) {
		l, err := net.Listen("tcp", addr)
		switch {
		case !errors.Is(err, syscall.EADDRINUSE):
			return l, err
		case time.Since(began) >= wait:
			return nil, fmt.Errorf("%w%s", err, usedBy("/", addr))
		case !warned:
			log.Warn("port is in use, retrying", "port", what, "address", addr, "seconds", wait.Seconds(), "reason", err.Error()+usedBy("/", addr))
			warned = true
		}
	}
}

// usedBy returns an error message suffix that names the process using the port of addr, or "" if
// that process is not visible to the current user.
func usedBy(root, addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	number, err := strconv.Atoi(port)
	if err != nil {
		return ""
	}
	sockets := socketsOn(root, number)
	links, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*/fd/*")) // the pattern is valid
	for _, link := range links {
		if to, err := os.Readlink(link); err == nil && sockets[to] {
			dir := filepath.Dir(filepath.Dir(link))
			name, _ := os.ReadFile(filepath.Join(dir, "comm")) // the process may have exited
			return fmt.Sprintf(" by %s, process %s", strings.TrimSpace(string(name)), filepath.Base(dir))
		}
	}
	return ""
}

// socketsOn returns the sockets bound to a local port, in the "socket:[inode]" form used by the
// links in /proc/PID/fd.
func socketsOn(root string, port int) map[string]bool {
	sockets := map[string]bool{}
	for _, table := range []string{"proc/net/tcp", "proc/net/tcp6"} {
		text, _ := os.ReadFile(filepath.Join(root, table)) // an unreadable table yields no sockets
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) > 9 && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", port)) {
				sockets["socket:["+f[9]+"]"] = true
			}
		}
	}
	delete(sockets, "socket:[0]") // inode 0 marks a connection that no process owns
	return sockets
}

// WarnOutgoing logs a warning if the port of addr is in the ephemeral range and is not reserved. An
// outgoing connection could take such a port while the node is down.
func WarnOutgoing(root, addr, what string, log *slog.Logger) {
	_, port, _ := net.SplitHostPort(addr)
	number, err := strconv.Atoi(port)
	if err != nil || number == 0 {
		return
	}
	if low, high := OutgoingPorts(root); number >= low && number <= high && !reservedPort(root, number) {
		log.Warn("outgoing connections may take this port while the node is down: choose a port outside the ephemeral range, or add it to net.ipv4.ip_local_reserved_ports",
			"port", what, "address", addr, "range", fmt.Sprintf("%d-%d", low, high))
	}
}

// OutgoingPorts returns the kernel's ephemeral port range. If the range is unknown, low is greater
// than high.
func OutgoingPorts(root string) (low, high int) {
	text, err := os.ReadFile(filepath.Join(root, "proc/sys/net/ipv4/ip_local_port_range"))
	if _, err2 := fmt.Sscan(string(text), &low, &high); err != nil || err2 != nil {
		return 1, 0 // empty range
	}
	return low, high
}

// reservedPort reports whether port is listed in ip_local_reserved_ports, which contains ports and
// ranges such as "8000,9000-9010".
func reservedPort(root string, port int) bool {
	// an unreadable file reserves no ports
	text, _ := os.ReadFile(filepath.Join(root, "proc/sys/net/ipv4/ip_local_reserved_ports"))
	for part := range strings.SplitSeq(strings.TrimSpace(string(text)), ",") {
		from, to, ranged := strings.Cut(part, "-")
		low, err := strconv.Atoi(from)
		high := low
		if ranged && err == nil {
			high, err = strconv.Atoi(to)
		}
		if err == nil && port >= low && port <= high {
			return true
		}
	}
	return false
}

// ListenOnSocket listens on a Unix socket. It replaces the socket of a process that has died, but no other file.
func ListenOnSocket(path string) (net.Listener, error) {
	conn, err := net.Dial("unix", path)
	if err == nil {
		_ = conn.Close() // Listen reports that the socket is in use
	} else if info, statErr := os.Lstat(path); statErr == nil && info.Mode().Type() == os.ModeSocket &&
		errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path) // if this fails, so does Listen
	}
	return net.Listen("unix", path)
}
