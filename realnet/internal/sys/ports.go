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

// A port that is taken is tried again: the process before this one may still be ending, or an
// outgoing connection happens to use it.
const (
	PortWait  = 5 * time.Second
	portRetry = 100 * time.Millisecond
)

// ListenOn opens a port, and waits for it if it is taken.
func ListenOn(addr, what string, log *slog.Logger, wait time.Duration) (net.Listener, error) {
	WarnOutgoing("/", addr, what, log)
	for began, told := time.Now(), false; ; time.Sleep(portRetry) {
		l, err := net.Listen("tcp", addr)
		switch {
		case !errors.Is(err, syscall.EADDRINUSE):
			return l, err
		case time.Since(began) >= wait:
			return nil, fmt.Errorf("%w%s", err, usedBy("/", addr))
		case !told:
			log.Warn("a port is taken: trying again", "port", what, "address", addr, "seconds", wait.Seconds(), "reason", err.Error()+usedBy("/", addr))
			told = true
		}
	}
}

// usedBy names the process that listens on a port, as far as this user may know it.
func usedBy(root, addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	number, err := strconv.Atoi(port)
	if err != nil {
		return ""
	}
	sockets := socketsOn(root, number)
	links, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*/fd/*")) // the pattern is right
	for _, link := range links {
		if to, err := os.Readlink(link); err == nil && sockets[to] {
			dir := filepath.Dir(filepath.Dir(link))
			name, _ := os.ReadFile(filepath.Join(dir, "comm")) // it may have ended
			return fmt.Sprintf(" by %s, process %s", strings.TrimSpace(string(name)), filepath.Base(dir))
		}
	}
	return ""
}

// socketsOn returns the sockets of a local port, as the file descriptors of processes name them.
func socketsOn(root string, port int) map[string]bool {
	sockets := map[string]bool{}
	for _, table := range []string{"proc/net/tcp", "proc/net/tcp6"} {
		text, _ := os.ReadFile(filepath.Join(root, table)) // without it nobody is named
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) > 9 && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", port)) {
				sockets["socket:["+f[9]+"]"] = true
			}
		}
	}
	delete(sockets, "socket:[0]") // a connection that nobody has any more
	return sockets
}

// WarnOutgoing warns of a port in the ephemeral range: an outgoing connection may occupy it while
// the node is down.
func WarnOutgoing(root, addr, what string, log *slog.Logger) {
	_, port, _ := net.SplitHostPort(addr)
	number, err := strconv.Atoi(port)
	if err != nil || number == 0 {
		return
	}
	if low, high := OutgoingPorts(root); number >= low && number <= high && !reservedPort(root, number) {
		log.Warn("outgoing connections may take this port while the node is down: choose one outside their range, or add it to net.ipv4.ip_local_reserved_ports",
			"port", what, "address", addr, "range", fmt.Sprintf("%d-%d", low, high))
	}
}

// OutgoingPorts is the range from which the kernel gives ports to outgoing connections.
func OutgoingPorts(root string) (low, high int) {
	text, err := os.ReadFile(filepath.Join(root, "proc/sys/net/ipv4/ip_local_port_range"))
	if _, err2 := fmt.Sscan(string(text), &low, &high); err != nil || err2 != nil {
		return 1, 0 // not known: none
	}
	return low, high
}

// reservedPort reports whether a port of that range is left out: the list has numbers and
// ranges, 8000,9000-9010.
func reservedPort(root string, port int) bool {
	text, _ := os.ReadFile(filepath.Join(root, "proc/sys/net/ipv4/ip_local_reserved_ports")) // without it there is none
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
