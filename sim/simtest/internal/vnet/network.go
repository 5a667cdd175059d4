// Package vnet simulates TCP between machines in virtual time. It carries bytes and knows nothing
// about the protocols above it, so TLS and HTTP/2 run over it unchanged.
//
// A connection has a latency, a receive window, retransmissions, a user timeout and keep-alive
// probes. It can stall or break at any byte. The bytes that one end writes at a single instant travel
// as one segment, so the run does not depend on how the Go scheduler groups the writes.
//
// The methods that implement net.Conn and net.Listener, and Process.Dial, are safe for concurrent
// use. All other methods require the mutex of the sched.Loop.
package vnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/sched"
)

const (
	// retransmitInterval is the time after which an undeliverable segment is sent again.
	retransmitInterval = 200 * time.Millisecond
	// keepAliveIdle is the time after which an idle connection probes its remote end, as in package net.
	keepAliveIdle = 15 * time.Second
	// defaultUserTimeout is about the time in which the keep-alive probes of package net give up.
	defaultUserTimeout = 135 * time.Second
	minLatency         = 100 * time.Microsecond
	firstEphemeralPort = 32768
)

// Network connects machines.
type Network struct {
	loop     *sched.Loop
	window   int
	jitter   time.Duration
	machines map[netip.Addr]*Machine // only used for lookups
	halfOpen []*Conn                 // ends whose remote end has vanished
}

// New returns a network without machines. A write blocks once the remote end has window unread bytes.
// Each segment takes 0.1 ms plus a random part of jitter, which must be positive.
func New(loop *sched.Loop, window int, jitter time.Duration) *Network {
	return &Network{loop: loop, window: window, jitter: jitter, machines: map[netip.Addr]*Machine{}}
}

// ProbeHalfOpen makes each connection whose remote end has vanished send its keep-alive probe now.
func (n *Network) ProbeHalfOpen() {
	for _, c := range n.halfOpen {
		c.probe()
	}
	n.halfOpen = nil
}

func (n *Network) latency(key uint64) time.Duration {
	return minLatency + time.Duration(n.loop.Random(key)%uint64(n.jitter))
}

// Machine is a host with one IP address.
type Machine struct {
	Name string

	network   *Network
	ip        netip.Addr
	off       bool
	blocked   map[*Machine]int // number of partitions that drop the packets to each machine
	isolated  int              // number of partitions that drop all packets of this machine
	listeners map[uint16]*listener
	dials     int
}

// AddMachine adds a machine that runs no process yet.
func (n *Network) AddMachine(name string, ip netip.Addr) *Machine {
	m := &Machine{Name: name, network: n, ip: ip, blocked: map[*Machine]int{}, listeners: map[uint16]*listener{}}
	n.machines[ip] = m
	return m
}

// Block drops the packets from m to another machine until end is called.
func (m *Machine) Block(to *Machine) (end func()) {
	m.blocked[to]++
	return func() { m.blocked[to]-- }
}

// Isolate drops all packets from and to m until end is called.
func (m *Machine) Isolate() (end func()) {
	m.isolated++
	return func() { m.isolated-- }
}

// PowerOff makes the machine ignore all packets until it starts a process.
func (m *Machine) PowerOff() { m.off = true }

// Reaches reports whether packets currently travel from m to another machine.
func (m *Machine) Reaches(to *Machine) bool {
	return !m.off && !to.off && m.isolated+to.isolated+m.blocked[to] == 0
}

// Process owns listeners and connections, which end with it.
type Process struct {
	Machine *Machine
	// LastSender is the machine from which the process has most recently received data, or nil.
	LastSender *Machine

	loop       *sched.Loop
	conns      []*Conn // open connections, oldest first
	listeners  []*listener
	dead       bool
	readsHeld  int
	writesHeld int
	// outgoing and incoming wait for a segment from and to this process.
	outgoing, incoming []Trap
}

// Start powers the machine on, if necessary, and returns a new process.
func (m *Machine) Start() *Process {
	m.off = false
	return &Process{Machine: m, loop: m.network.loop}
}

// Kill closes the listeners and connections of the process. If the machine has no power, the remote
// ends are not informed.
func (p *Process) Kill() {
	p.dead = true
	for _, l := range p.listeners {
		l.close()
	}
	for _, c := range slices.Clone(p.conns) {
		if p.Machine.off {
			c.vanish(net.ErrClosed)
		}
		c.close()
	}
}

// HoldReads keeps the process from reading and accepting until end is called. Its machine still
// receives data until the windows are full.
func (p *Process) HoldReads() (end func()) {
	p.readsHeld++
	return func() {
		p.readsHeld--
		for _, l := range p.listeners {
			p.loop.After(0, uint64(l.port), l.changed.wake)
		}
		for _, c := range p.conns {
			p.loop.After(p.Machine.network.latency(c.id), c.id, c.reader.changed.wake)
		}
	}
}

// HoldWrites delays the data that the process sends until end is called.
func (p *Process) HoldWrites() (end func()) {
	p.writesHeld++
	return func() { p.writesHeld-- }
}

// A Trap is offered a segment of the given size just before its delivery. The argument sender is the
// sending end. If the Trap returns a fault, only the first pass bytes are delivered before fault is
// called, and the Trap is removed.
type Trap func(sender *Conn, size int) (pass int, fault func())

// TrapOutgoing offers the segments that the process sends to t.
func (p *Process) TrapOutgoing(t Trap) { p.outgoing = append(p.outgoing, t) }

// TrapIncoming offers the segments for the process to t.
func (p *Process) TrapIncoming(t Trap) { p.incoming = append(p.incoming, t) }

// RemoveTraps removes the traps that have not taken a segment yet.
func (p *Process) RemoveTraps() {
	p.outgoing = nil
	p.incoming = nil
}

// offer offers a segment to the traps, and removes the first that takes it.
func offer(traps *[]Trap, sender *Conn, size int) (pass int, fault func()) {
	for i, t := range *traps {
		if pass, fault = t(sender, size); fault != nil {
			*traps = slices.Delete(*traps, i, i+1)
			break
		}
	}
	return pass, fault
}

// Dial is like net.Dialer.DialContext for an IP address and a port.
func (p *Process) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	failed := func(err error) (net.Conn, error) { return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	to, err := netip.ParseAddrPort(address)
	p.loop.Lock()
	defer p.loop.Unlock()
	remote := p.Machine.network.machines[to.Addr()]
	if err != nil || remote == nil {
		return failed(fmt.Errorf("no simulated machine has the address %s", address))
	}
	d := &dial{from: p, to: remote, port: to.Port(), key: choice.StreamKey(0, p.Machine.Name+address), done: make(chan struct{})}
	p.loop.After(p.Machine.network.latency(d.key), d.key, d.arrive)
	p.loop.Unlock()
	select {
	case <-d.done:
	case <-ctx.Done():
	}
	p.loop.Lock()
	switch {
	case ctx.Err() != nil:
		d.abandoned = true
		if d.conn != nil {
			d.conn.close()
		}
		return failed(ctx.Err())
	case d.conn == nil:
		return failed(syscall.ECONNREFUSED)
	default:
		return d.conn, nil
	}
}

// dial is an attempt to connect.
type dial struct {
	from      *Process
	to        *Machine
	port      uint16
	key       uint64
	conn      *Conn // the dialling end, or nil if the attempt was refused or is still in flight
	abandoned bool
	done      chan struct{}
}

// arrive handles the arrival of the connection request at the remote machine.
func (d *dial) arrive() {
	m := d.from.Machine
	loop := d.from.loop
	latency := m.network.latency(d.key)
	switch l := d.to.listeners[d.port]; {
	case d.abandoned:
		return
	case d.from.dead:
	case !m.Reaches(d.to) || !d.to.Reaches(m) || d.from.writesHeld > 0:
		loop.After(retransmitInterval+latency, d.key, d.arrive)
		return
	case l != nil:
		m.dials++
		d.conn = d.from.newConn(uint16(firstEphemeralPort+m.dials%firstEphemeralPort), d.key)
		accepted := l.process.newConn(d.port, ^d.key)
		d.conn.peer = accepted
		accepted.peer = d.conn
		l.backlog = append(l.backlog, accepted)
		l.changed.wake()
	}
	loop.After(latency, d.key, func() { close(d.done) })
}

// Listen opens a port of the machine, which must not be in use. The listener of a process that was
// killed is already closed.
func (p *Process) Listen(port int) net.Listener {
	l := &listener{process: p, port: uint16(port), closed: p.dead}
	if !p.dead {
		p.Machine.listeners[l.port] = l
		p.listeners = append(p.listeners, l)
	}
	return l
}

type listener struct {
	process *Process
	port    uint16
	backlog []*Conn
	closed  bool
	changed signal
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	loop := l.process.loop
	loop.Lock()
	defer loop.Unlock()
	for !l.closed {
		if len(l.backlog) > 0 && l.process.readsHeld == 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.changed.wait(loop, time.Time{})
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.process.loop.Lock()
	defer l.process.loop.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.process.Machine.listeners, l.port)
	for _, c := range l.backlog {
		c.close()
	}
	l.changed.wake()
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(l.process.Machine.ip, l.port))
}

// signal is a condition variable with a deadline.
type signal struct {
	waiters chan struct{} // closed by wake, and nil while no goroutine waits
}

// wait releases the mutex until wake is called or the deadline passes. The zero deadline never passes.
func (s *signal) wait(loop *sched.Loop, deadline time.Time) {
	if s.waiters == nil {
		s.waiters = make(chan struct{})
	}
	woken := s.waiters
	loop.Unlock()
	defer loop.Lock()
	if deadline.IsZero() {
		<-woken
		return
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-woken:
	case <-timer.C:
	}
}

func (s *signal) wake() {
	if s.waiters != nil {
		close(s.waiters)
		s.waiters = nil
	}
}
