package native

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// port is a Server under test, with or without TLS.
type port struct {
	t         *testing.T
	server    *Server
	address   net.Addr
	encrypted bool
}

func newPort(d *fakeBackend, encrypted bool) *port {
	p := &port{t: d.t, encrypted: encrypted}
	p.address = d.serve(func(v *Server) {
		if p.server = v; encrypted {
			v.listeners[0] = tls.NewListener(v.listeners[0], serverTLS(d.t))
		}
	})
	return p
}

func serverTLS(t *testing.T) *tls.Config {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: "n0", Node: true}))
	certificate, err := tls.LoadX509KeyPair(ca.CertPath("n0"), ca.KeyPath("n0"))
	require.NoError(t, err)
	return &tls.Config{Certificates: []tls.Certificate{certificate}}
}

func withAndWithoutTLS(t *testing.T, test func(t *testing.T, p *port)) {
	d := newFakeBackend(t)
	t.Run("plaintext", func(t *testing.T) { test(t, newPort(d, false)) })
	t.Run("TLS", func(t *testing.T) { test(t, newPort(d, true)) })
}

// connect returns a client, and its session once that is parked.
func (p *port) connect() (*nettest.RawClient, *session) {
	nc, err := net.Dial("tcp", p.address.String())
	require.NoError(p.t, err)
	if p.encrypted {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	}
	c := nettest.Begin(p.t, nc)
	var found *session
	nettest.Eventually(p.t, "a parked session", func() bool {
		p.server.mu.Lock()
		defer p.server.mu.Unlock()
		for s := range p.server.sessions {
			if s.nc.RemoteAddr().String() == nc.LocalAddr().String() {
				found = s
			}
		}
		return found != nil && found.isParked()
	})
	return c, found
}

func (s *session) isParked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked && (s.writing || s.socket.Unsent()) {
		panic("a session is parked although it has to write")
	}
	return s.parked
}

func TestFastPath_SmallRequestsNeedNoGoroutine(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, p *port) {
		c, s := p.connect()
		c.Send(nettest.Set("k", "1"), nettest.Set("k", "2"))
		require.Nil(t, c.Receive(wire.OpSet).Err)
		require.Nil(t, c.Receive(wire.OpSet).Err)
		s.mu.Lock()
		require.False(t, s.hasWriter)
		s.mu.Unlock()
		c.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
		c.Receive(wire.OpWhoMaster)
		require.False(t, s.isParked())
		for range slowPathReads {
			c.Send(nettest.Get("k"))
			require.Equal(t, "2", string(c.Receive(wire.OpGet).Bytes))
		}
		nettest.Eventually(t, "it is parked again", s.isParked)
		c.Send(nettest.Get("k"), nettest.Get("nope"), nettest.Dirty(command.Exists{Key: "k"}))
		require.Equal(t, "2", string(c.Receive(wire.OpGet).Bytes))
		require.Equal(t, command.CodeNotFound, c.Receive(wire.OpGet).Err.Code)
		require.Nil(t, c.Receive(wire.OpExists).Err)
		require.True(t, s.isParked())
	})
}

// heldRound is a backend whose first Submit takes until release is closed.
type heldRound struct {
	Backend
	first            sync.Mutex
	entered, release chan struct{}
}

func (b *heldRound) Submit(calls []*Call) error {
	if b.first.TryLock() {
		close(b.entered)
		<-b.release
	}
	return b.Backend.Submit(calls)
}

// The event loop has begun an update and not yet submitted it when the reader gets the next.
func TestFastPath_TheReaderDoesNotOvertakeTheLoop(t *testing.T) {
	d := newFakeBackend(t)
	held := &heldRound{Backend: d.Backend, entered: make(chan struct{}), release: make(chan struct{})}
	p := &port{t: t}
	p.address = d.serve(func(v *Server) { p.server, v.backend = v, held })
	c, _ := p.connect()
	second := nettest.Set("k", "second")
	c.Send(nettest.Set("k", "first"), second[:5])
	<-held.entered
	c.Send(second[5:], nettest.Get("k"))
	time.Sleep(50 * time.Millisecond) // gives the reader time to overtake
	close(held.release)
	require.Nil(t, c.Receive(wire.OpSet).Err)
	require.Nil(t, c.Receive(wire.OpSet).Err)
	require.Equal(t, "second", string(c.Receive(wire.OpGet).Bytes))
}

func replace(key, value string) []byte {
	return wire.AppendUpdate(nil, command.Replace{Key: key, Wanted: command.Some([]byte(value))})
}

// If the socket accepts only part of a response on the fast path, the rest is sent before any later
// response of the reader or the writer.
func TestFastPath_AFullSocketKeepsTheOrderAndHoldsUpNobody(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, p *port) {
		c, s := p.connect()
		value := func(i int) string { return fmt.Sprint(i, strings.Repeat("v", 3000)) }
		c.Send(nettest.Set("full", value(0)))
		c.Receive(wire.OpSet)
		sent := 0
		for ; s.isParked(); sent++ {
			c.Send(replace("full", value(sent+1)))
			nettest.Eventually(t, "its response", func() bool { return !s.isParked() || s.responseCount(wire.OpReplace) > sent })
		}
		c.Send(replace("full", value(sent+1)), nettest.Get("full"))
		other, _ := p.connect()
		other.Send(nettest.Set("other", ""))
		require.Nil(t, other.Receive(wire.OpSet).Err)
		for i := range sent + 1 {
			require.Equal(t, value(i), string(c.Receive(wire.OpReplace).Option.Bytes))
		}
		require.Equal(t, value(sent+1), string(c.Receive(wire.OpGet).Bytes))
	})
}

// The responses of small updates must not be written into the middle of a large one.
func TestFastPath_NotWhileTheWriterHasTheSocket(t *testing.T) {
	c, s := newPort(newFakeBackend(t), false).connect()
	large := strings.Repeat("v", 4<<20)
	c.Send(nettest.Set("k", large))
	c.Receive(wire.OpSet) // otherwise the writer could take both responses at once, and both would stay queued
	c.Send(replace("k", ""))
	_, err := c.Reader.Peek(1)
	require.NoError(t, err)
	for i := range 2 * slowPathReads {
		c.Send(replace("k", fmt.Sprint(i)))
		nettest.Eventually(t, "it is queued", func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.queued == 2+i })
		require.False(t, s.isParked())
	}
	require.Len(t, c.Receive(wire.OpReplace).Option.Bytes, len(large))
	for range 2 * slowPathReads {
		require.Nil(t, c.Receive(wire.OpReplace).Err)
	}
}

func (s *session) responseCount(op wire.Op) int {
	s.counters.mu.Lock()
	defer s.counters.mu.Unlock()
	return int(s.counters.ok[op])
}

// The test mixes requests for the fast and the slow path, whole and split, with and without waiting
// for responses. Each response must show the value of the preceding request.
func TestFastPath_ResponsesKeepTheirOrderWhoeverWritesThem(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, p *port) {
		var clients sync.WaitGroup
		for seed := range uint64(8) {
			c, _ := p.connect()
			clients.Go(func() {
				assert.NoError(t, chatter(c, fmt.Sprint(t.Name(), seed), seed), "seed %d", seed)
			})
		}
		clients.Wait()
	})
}

func chatter(c *nettest.RawClient, key string, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 0))
	var value string
	rounds := 150
	if testing.Short() {
		rounds = 40
	}
	for round := range rounds {
		c.RenewDeadline()
		var ops []wire.Op
		var want []string
		for i := range 1 + random.IntN(3) {
			op, request := wire.OpGet, nettest.Get(key)
			if want = append(want, value); round == 0 || random.IntN(3) > 0 {
				value = fmt.Sprint(round, i, strings.Repeat("v", []int{0, 0, 0, 0, 0, 0, 900, 5000}[random.IntN(8)]))
				op, request = wire.OpReplace, replace(key, value)
			}
			cut := len(request) - random.IntN(8)/7
			ops = append(ops, op)
			_, _ = c.Write(request[:cut]) // an error shows at the read
			_, _ = c.Write(request[cut:])
		}
		for i, op := range ops {
			r, err := wire.ReadReply(c.Reader, op)
			if got := string(r.Bytes) + string(r.Option.Bytes); err != nil || got != want[i] {
				return fmt.Errorf("response %d of round %d is %.20q (%v, %v), not %.20q", i, round, got, r.Err, err, want[i])
			}
		}
	}
	return nil
}

// A read that comes while an update is in flight waits for it, also on the fast path.
func TestFastPath_AReadWaitsForTheUpdateBeforeIt(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	c, s := newPort(d, false).connect()
	c.Send(nettest.Set("k", ""))
	calls := d.waitHeld(1)
	c.Send(nettest.Get("k"))
	nettest.Eventually(t, "the reader waits", s.waits)
	d.respond(calls, nil)
	require.Nil(t, c.Receive(wire.OpSet).Err)
	require.Equal(t, command.CodeNotFound, c.Receive(wire.OpGet).Err.Code)
}

// An update that follows a read gets its response after the read.
func TestFastPath_AnUpdateWaitsForTheReadBeforeIt(t *testing.T) {
	d := newFakeBackend(t)
	c, s := newPort(d, false).connect()
	c.Send(nettest.Get("k"), nettest.Set("k", ""))
	require.Equal(t, command.CodeNotFound, c.Receive(wire.OpGet).Err.Code)
	require.Nil(t, c.Receive(wire.OpSet).Err)
	require.False(t, s.isParked())
}

// One TLS record holds more requests than the reader takes at once. When the reader is about to
// park, the kernel has no more data to report.
func TestFastPath_RequestsBufferedByTLSAreServed(t *testing.T) {
	p := newPort(newFakeBackend(t), true)
	nc, err := tls.Dial("tcp", p.address.String(), &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
	require.NoError(t, err)
	defer func() { _ = nc.Close() }()
	require.NoError(t, nc.SetDeadline(time.Now().Add(nettest.Timeout)))
	prologue := wire.AppendPrologue(nil, "ricky")
	filler := nettest.Get(strings.Repeat("k", 2*minBuffer-len(prologue)-len(nettest.Get("")))) // fills the first buffer
	_, err = nc.Write(slices.Concat(prologue, filler, nettest.Get("k")))
	require.NoError(t, err)
	responses := bufio.NewReader(nc)
	for range 2 {
		_, err := wire.ReadReply(responses, wire.OpGet)
		require.NoError(t, err)
	}
}

func TestFastPath_UrgentDataHidesNoRequest(t *testing.T) {
	c, _ := newPort(newFakeBackend(t), false).connect()
	raw, err := c.Conn.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) {
		require.NoError(t, errors.Join(unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, 1),
			unix.Send(int(fd), append(nettest.Get("k"), 'X'), unix.MSG_OOB), unix.Send(int(fd), nettest.Get("k"), 0),
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, 0)))
	}))
	c.Receive(wire.OpGet)
	c.Receive(wire.OpGet)
}

func TestFastPath_WritersGatherAndReadersSpread(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	p := newPort(newFakeBackend(t), false)
	c, s := p.connect()
	for i, op := range []wire.Op{wire.OpSet, wire.OpGet} {
		nettest.Eventually(t, fmt.Sprint("it is parked in loop ", i), func() bool {
			c.Send([][]byte{nettest.Set("k", ""), nettest.Get("k")}[i])
			c.Receive(op)
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.parked && s.loop == p.server.loops[i]
		})
	}
}
