package native

import (
	"encoding/hex"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// maintenanceBackend is a fakeBackend whose maintenance the test controls.
type maintenanceBackend struct {
	*fakeBackend
	step         func(replica.Progress) // of the collapse
	started      chan string
	begun, ended atomic.Int32 // numbers of maintenance operations
	ends         chan error   // result of the next admin command
	dump         string       // the backup
	copying      chan bool    // if set, receives true when a backup begins, and false when it is abandoned
}

func newMaintenanceBackend(t *testing.T) *maintenanceBackend {
	c := &maintenanceBackend{fakeBackend: newFakeBackend(t), started: make(chan string, 16), ends: make(chan error, 16)}
	c.slave = &replica.Status{Name: "n0", Role: core.RoleFollower, Master: "n1"}
	return c
}

func (c *maintenanceBackend) start(what string, done func(error)) {
	c.started <- what
	go func() { done(<-c.ends) }()
}

func (c *maintenanceBackend) Checkpoint(done func(error)) { c.start("checkpoint", done) }

func (c *maintenanceBackend) BeginMaintenance() func() {
	c.begun.Add(1)
	return func() { c.ended.Add(1) }
}

func (c *maintenanceBackend) Shrink(done func(error)) { c.start("shrink", done) }

func (c *maintenanceBackend) Collapse(keep int, step func(replica.Progress), done func(error)) {
	c.mu.Lock()
	c.step = step
	c.mu.Unlock()
	c.start("collapse to "+strings.Repeat("i", keep), done)
}

// report reports a step of the collapse.
func (c *maintenanceBackend) report(step, steps int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step(replica.Progress{Step: step, Steps: steps})
}

func (c *maintenanceBackend) Backup(_ BackupRequest, over <-chan struct{}) (int64, io.ReadCloser, error) {
	if c.copying != nil {
		c.copying <- true
		<-over
		c.copying <- false
	}
	if c.dump == "" {
		return 0, nil, errors.New("no free space")
	}
	return int64(len(c.dump)), io.NopCloser(strings.NewReader(c.dump)), nil
}

func (c *maintenanceBackend) connect(edit func(v *Server)) *nettest.RawClient {
	return nettest.Connect(c.t, c.fakeBackend.serve(func(v *Server) {
		v.backend, v.cfg.Singleton = c, oneOfMany
		if edit != nil {
			edit(v)
		}
	}))
}

// refusedWith sends a request on a new connection, and requires a refusal that closes it.
func (c *maintenanceBackend) refusedWith(edit func(v *Server), request []byte, code command.Code, message string) {
	c.t.Helper()
	p := c.connect(edit)
	p.Send(request)
	require.Equal(c.t, hex.EncodeToString(wire.AppendError(nil, code, message)), p.ReadToEnd())
}

func TestMaintenance_Refuses(t *testing.T) {
	c := newMaintenanceBackend(t)
	c.refusedWith(nil, wire.AppendCollapse(nil, 0), command.CodeUnknownFailure, "0 is not acceptable")
	c.refusedWith(nil, wire.AppendCopyDBToHead(nil, 0), command.CodeUnknownFailure, "tlogs_to_keep=0 is not acceptable")
	for _, request := range [][]byte{wire.AppendCopyDBToHead(nil, 1), wire.AppendCommand(nil, wire.OpGetDB),
		wire.AppendCommand(nil, wire.OpOptDB), wire.AppendCommand(nil, wire.OpDefragDB)} {
		c.refusedWith(func(v *Server) { v.cfg.Witness = true }, request, command.CodeNotSupported, wire.MsgOnWitness)
	}
	require.Empty(t, c.started, "nothing was done")
}

// This also applies to the master, because it may be the only node.
func TestMaintenance_WaitsForTheNode(t *testing.T) {
	c := newMaintenanceBackend(t)
	c.slave.Role = core.RoleMaster
	p := c.connect(nil)
	for op, what := range map[wire.Op]string{wire.OpFlushStore: "checkpoint", wire.OpOptDB: "shrink", wire.OpDefragDB: "shrink"} {
		c.ends <- nil
		p.Send(wire.AppendCommand(nil, op))
		require.Nil(t, p.Receive(op).Err, op)
		require.Equal(t, what, <-c.started)
	}
	c.ends <- nil
	p.Send(wire.AppendCopyDBToHead(nil, 2))
	require.Nil(t, p.Receive(wire.OpCopyDBToHead).Err)
	require.Equal(t, "collapse to ii", <-c.started)
	require.Equal(t, [2]int32{3, 3}, [2]int32{c.begun.Load(), c.ended.Load()}, "all but the flush let a preferred node come back")
	c.ends <- errors.New("the disk is full")
	c.refusedWith(nil, wire.AppendCommand(nil, wire.OpFlushStore), command.CodeUnknownFailure, "the disk is full")
}

// The response has the count first, and then one frame per step.
func TestCollapse_ReportsItsProgress(t *testing.T) {
	c := newMaintenanceBackend(t)
	p := c.connect(nil)
	p.Send(wire.AppendCollapse(nil, 3), wire.AppendCommand(nil, wire.OpWhoMaster))
	require.Equal(t, "collapse to iii", <-c.started)
	c.report(0, 3)
	require.EqualValues(t, 3+headSteps, p.Receive(wire.OpCollapseTLogs).Count)
	step := func() *command.Error {
		_, failure, err := wire.ReadCollapseStep(p.Reader)
		require.NoError(t, err)
		return failure
	}
	c.report(1, 3)
	require.Nil(t, step())
	c.report(3, 3)
	require.Nil(t, step())
	require.Nil(t, step())
	c.ends <- nil
	for range headSteps {
		require.Nil(t, step())
	}
	require.Equal(t, "n1", string(p.Receive(wire.OpWhoMaster).Option.Bytes), "exactly as many frames as announced")

	p.Send(wire.AppendCollapse(nil, 3))
	<-c.started
	c.report(0, 2)
	require.EqualValues(t, 2+headSteps, p.Receive(wire.OpCollapseTLogs).Count)
	c.ends <- errors.New("broken")
	require.Equal(t, "broken", step().Message)
	require.Empty(t, p.ReadToEnd(), "a failure ends the connection")
}

// Any number of clients may request a collapse.
func TestCollapse_TakesLittleMemory(t *testing.T) {
	const clients = 50
	c := newMaintenanceBackend(t)
	p := c.connect(nil)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range clients {
		c.ends <- nil
		p.Send(wire.AppendCollapse(nil, 1))
		<-c.started
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(clients<<20), "bytes for %d collapses", clients)
}

func TestBackup_Streams(t *testing.T) {
	c := newMaintenanceBackend(t)
	c.refusedWith(nil, wire.AppendCommand(nil, wire.OpGetDB), command.CodeUnknownFailure, "no free space")
	c.dump = strings.Repeat("page", 100_000)
	p := c.connect(nil)
	p.Send(wire.AppendCommand(nil, wire.OpGetDB), wire.AppendCommand(nil, wire.OpWhoMaster))
	require.EqualValues(t, len(c.dump), p.Receive(wire.OpGetDB).Count)
	got := make([]byte, len(c.dump))
	_, err := io.ReadFull(p.Reader, got)
	require.NoError(t, err)
	require.Equal(t, c.dump, string(got))
	require.Equal(t, "n1", string(p.Receive(wire.OpWhoMaster).Option.Bytes), "the connection stays usable")
}

// This also holds while the copy is being made, and if further requests are queued after it.
func TestBackup_EndsWhenItsClientHasGone(t *testing.T) {
	c := newMaintenanceBackend(t)
	c.copying = make(chan bool)
	for _, more := range [][]byte{nil, wire.AppendCommand(nil, wire.OpWhoMaster)} {
		p := c.connect(nil)
		p.Send(wire.AppendCommand(nil, wire.OpGetDB), more)
		require.True(t, <-c.copying)
		require.NoError(t, p.Close())
		select {
		case <-c.copying:
		case <-time.After(nettest.Timeout):
			t.Fatal("the copy is made for nobody")
		}
	}
}

// The client of a waiting connection may be gone, so that connection is evicted first.
func TestMaintenance_AWaitingConnectionCanBeEvicted(t *testing.T) {
	c := newMaintenanceBackend(t)
	var v *Server
	p := c.connect(func(s *Server) { v = s; s.cfg.Limits.Connections = 1 })
	p.Send(wire.AppendCommand(nil, wire.OpFlushStore))
	<-c.started
	require.NoError(t, p.Close())
	nettest.Eventually(t, "the node notices", func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		for s := range v.sessions {
			return !s.slot.Busy()
		}
		return false
	})
	next := nettest.Connect(t, v.listeners[0].Addr())
	next.Send(nettest.Dirty(command.Get{Key: "nope"}))
	require.Equal(t, command.CodeNotFound, next.Receive(wire.OpGet).Err.Code)
	c.ends <- nil
}

// A half-closed client still gets its response.
func TestMaintenance_ResponsesHalfClosedClients(t *testing.T) {
	c := newMaintenanceBackend(t)
	p := c.connect(nil)
	p.Send(wire.AppendCommand(nil, wire.OpFlushStore))
	<-c.started
	require.NoError(t, p.Conn.(*net.TCPConn).CloseWrite())
	c.ends <- nil
	require.Nil(t, p.Receive(wire.OpFlushStore).Err)
}
