package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// machine is the content of a file that a node shares with the test and with the other nodes. Its
// layout must match the offsets in machine.go of package harness.
type machine struct {
	lostTime    atomic.Int64 // nanoseconds for which the clock has stood still, written by the test
	lastReading atomic.Int64 // a recent result of the clock, written by the node
	side        atomic.Int64 // side of a partition, written by the test
}

// controlMachine lets the test stop the node's clock and cut its connections to other nodes.
func controlMachine(env *server.Environment, cfg *config.Config, n *config.Node) {
	dir := filepath.Dir(cfg.File)
	own, err := mapMachine(dir, fmt.Sprint(n.MessagingPort), os.O_CREATE)
	if err != nil {
		panic(err)
	}
	env.Clock = own.now
	env.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		_, port, _ := net.SplitHostPort(address)
		peer, err := mapMachine(dir, port, 0)
		if errors.Is(err, os.ErrNotExist) {
			return conn, nil // not a messaging port
		}
		if err != nil {
			panic(err)
		}
		return &cable{Conn: conn, own: own, peer: peer}, nil
	}
}

// mapMachine maps the file of the node with the given messaging port. The mapping is never released.
func mapMachine(dir, port string, flags int) (*machine, error) {
	const size = int(unsafe.Sizeof(machine{}))
	f, err := os.OpenFile(filepath.Join(dir, "machine-"+port), os.O_RDWR|flags, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := f.Truncate(int64(size)); err != nil {
		return nil, err
	}
	memory, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return (*machine)(unsafe.Pointer(&memory[0])), nil
}

// now returns the system's monotonic time without the lost time. It starts again if a pause has
// separated the two readings, because the clock could otherwise jump forwards or backwards.
func (m *machine) now() core.Time {
	for {
		lost := m.lostTime.Load()
		var system unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &system); err != nil {
			panic(err)
		}
		if lost == m.lostTime.Load() {
			reading := system.Nano() - lost
			m.lastReading.Store(reading)
			return core.Time(reading)
		}
	}
}

// cable is a connection that carries no data while its ends are on different sides of a partition.
// It suffices to wrap the dialing end, because all data of both directions passes through it.
type cable struct {
	net.Conn
	own, peer *machine
	closed    atomic.Bool
}

func (c *cable) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.cut() {
		return 0, c.hang()
	}
	return n, err
}

func (c *cable) Write(b []byte) (int, error) {
	if c.cut() {
		return 0, c.hang()
	}
	return c.Conn.Write(b)
}

func (c *cable) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

func (c *cable) cut() bool { return c.own.side.Load() != c.peer.side.Load() }

// hang blocks until the partition ends or the connection is closed, so that the node observes only
// silence. It then closes the connection, because data has been lost.
func (c *cable) hang() error {
	for c.cut() && !c.closed.Load() {
		time.Sleep(5 * time.Millisecond)
	}
	_ = c.Close()
	return net.ErrClosed
}
