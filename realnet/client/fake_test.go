package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// cluster is a set of fake nodes that share one map. It implements enough of Arakoon to test the
// client, and has hooks for every misbehaviour of a server.
type cluster struct {
	t     *testing.T
	mu    sync.Mutex
	data  map[string][]byte
	nodes []*fake
	piped bool // made by newPipedCluster
	// master is the master that the nodes report, or "" for none.
	master string
	sets   int // updates executed
	// validToken, if not empty, makes the nodes deny the reads, updates and watches of connections with another token.
	validToken string
}

// fake is one node. Its hook, if any, may react to a request in its own way.
type fake struct {
	*cluster
	name string
	ln   net.Listener
	hook func(r wire.Request) reaction // a nil reaction selects the normal response
	gone chan struct{}
	wg   sync.WaitGroup
	seen int // connections
	// members is the membership that the node reports. If it is nil, the node acts as an old
	// server.
	members    *clusterinfo.Membership
	asked      int    // number of membership requests
	id         string // the cluster ID, if it is not "ricky"
	stops      bool   // the node refuses membership requests, as it does while it stops
	dismisses  bool   // the node starts to stop right after it has reported the membership
	hidesID    bool   // the node does not serve identification requests
	leaderless bool   // the node reports no master
	// frozen makes the node stop responding without closing its connections. unreachable also
	// makes attempts to connect to it hang.
	frozen, unreachable bool
}

// reaction describes how a node handles a request. The zero value is the correct behaviour.
type reaction struct {
	say     []byte // instead of the response
	close   bool   // close the connection after sending say
	stall   bool   // send nothing, and keep the connection
	execute bool   // execute the request nevertheless
}

func (r reaction) bad() bool { return r.say != nil || r.close || r.stall }

func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{t: t, data: map[string][]byte{}, master: names[0]}
	for _, n := range names {
		f := &fake{cluster: c, name: n}
		f.listen(nettest.Listen(t, "127.0.0.1:0"))
		c.nodes = append(c.nodes, f)
	}
	t.Cleanup(func() {
		for _, f := range c.nodes {
			f.stop()
		}
	})
	return c
}

// newPipedCluster returns a cluster whose clients connect through net.Pipe. Unlike newCluster it
// works inside synctest.Test, where timeouts do not depend on the speed of the machine.
func newPipedCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{t: t, data: map[string][]byte{}, master: names[0], piped: true}
	for _, n := range names {
		f := &fake{cluster: c, name: n, gone: make(chan struct{})}
		c.nodes = append(c.nodes, f)
		t.Cleanup(f.stop)
	}
	return c
}

func (c *cluster) dialPipe(ctx context.Context, _, address string) (net.Conn, error) {
	f := c.nodes[slices.IndexFunc(c.nodes, func(f *fake) bool { return f.address() == address })]
	f.mu.Lock()
	unreachable := f.unreachable
	f.mu.Unlock()
	if unreachable {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	f.wg.Go(func() { f.serve(far) })
	return near, nil
}

func (f *fake) address() string {
	if f.piped {
		return f.name + ":1"
	}
	return f.ln.Addr().String()
}

func (f *fake) listen(ln net.Listener) {
	f.ln, f.gone = ln, make(chan struct{})
	f.wg.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			f.mu.Lock()
			f.seen++
			f.mu.Unlock()
			f.wg.Go(func() { f.serve(nc) })
		}
	})
}

func (f *fake) stop() {
	select {
	case <-f.gone:
		return
	default:
	}
	close(f.gone)
	if !f.piped {
		_ = f.ln.Close()
	}
	f.wg.Wait()
}

func (f *fake) restart() {
	f.listen(nettest.Listen(f.t, f.address()))
}

func (c *cluster) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// setHook replaces the hook of a node that may already be serving requests.
func (f *fake) setHook(hook func(wire.Request) reaction) {
	f.set(func() { f.hook = hook })
}

// executed is the number of updates executed so far.
func (c *cluster) executed() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sets
}

func (f *fake) serve(nc net.Conn) {
	defer nc.Close()
	over := make(chan struct{})
	defer close(over)
	f.wg.Go(func() { // a node that stops closes its connections
		select {
		case <-f.gone:
			_ = nc.Close()
		case <-over:
		}
	})
	var buf []byte
	var s wire.Scanner
	prologue := false
	var token string
	chunk := make([]byte, 4096)
	for {
		n, err := nc.Read(chunk)
		if err != nil {
			return
		}
		buf = append(buf, chunk[:n]...)
		if !prologue {
			used, err := wire.ReadPrologue(buf, f.clusterID())
			if errors.Is(err, wire.ErrShort) {
				continue
			}
			if err != nil {
				return
			}
			if wire.IsIdentify(buf) {
				f.identify(nc)
				return
			}
			token = wire.PrologueToken(buf[:used])
			prologue, buf = true, buf[used:]
		}
		for {
			size, err := s.Scan(buf)
			if err != nil {
				return
			}
			if size == 0 {
				break
			}
			r, err := wire.DecodeRequest(bytes.Clone(buf[:size]))
			if err != nil {
				return
			}
			buf = buf[size:]
			if f.denies(token, r) {
				_, _ = nc.Write(wire.AppendError(nil, command.CodeDenied, "anonymous has no role; "+wire.MsgUnknownToken))
			} else if !f.handle(nc, r) {
				return
			}
		}
	}
}

func (c *cluster) denies(token string, r wire.Request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.validToken != "" && token != c.validToken && (r.Update != nil || r.Query != nil || r.Op == wire.OpWatch)
}

func (f *fake) clusterID() string { return cmp.Or(f.id, "ricky") }

func (f *fake) identify(nc net.Conn) {
	if f.hidesID {
		return
	}
	var members []byte
	f.set(func() { members = f.encodeMembers() })
	_, _ = nc.Write(wire.AppendIdentity(nil, f.clusterID(), members))
}

// encodeMembers requires f.mu to be held.
func (f *fake) encodeMembers() []byte {
	m := *f.members
	m.Source = f.name
	m.Master = f.master
	if f.leaderless {
		m.Master = ""
	}
	m.Serving = f.master == f.name
	text, _ := json.Marshal(m)
	return text
}

func (f *fake) handle(nc net.Conn, r wire.Request) bool {
	f.mu.Lock()
	hook := f.hook
	frozen := f.frozen || f.unreachable
	f.mu.Unlock()
	if frozen {
		<-f.gone
		return false
	}
	var re reaction
	if hook != nil && r.Op != wire.OpUserHook {
		re = hook(r)
	}
	if !re.bad() {
		response, closes := f.respond(r)
		_, err := nc.Write(response)
		return err == nil && !closes
	}
	if re.execute {
		f.respond(r)
	}
	if re.say != nil {
		_, _ = nc.Write(re.say)
	}
	if re.stall {
		<-f.gone
	}
	return !re.close
}

func (f *fake) respond(r wire.Request) (b []byte, closes bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fail := func(code command.Code, msg string) ([]byte, bool) {
		return wire.AppendError(nil, code, msg), code.Closes()
	}
	switch {
	case r.Op == wire.OpWhoMaster:
		o := command.None
		if f.master != "" {
			o = command.Some([]byte(f.master))
		}
		return wire.AppendOption(wire.AppendOK(nil), o), false
	case r.Op == wire.OpUserHook && f.stops:
		return fail(command.CodeNotMaster, "the node is stopping")
	case r.Op == wire.OpUserHook && f.dismisses:
		b = wire.AppendString(wire.AppendOK(nil), f.encodeMembers())
		return wire.AppendError(b, command.CodeNotMaster, "the node is stopping"), true
	case r.Op == wire.OpUserHook:
		if f.asked++; f.members == nil {
			return fail(command.CodeUserHookNotFound, r.Name)
		}
		return wire.AppendString(wire.AppendOK(nil), f.encodeMembers()), false
	case r.Op == wire.OpGetTxID:
		return wire.AppendLogIndex(nil, int64(f.sets)), false
	case r.Op == wire.OpVersion:
		return wire.AppendVersion(nil, [3]int32{1, 9, 25}, "info"), false
	case r.Op == wire.OpCurrentState:
		return wire.AppendString(wire.AppendOK(nil), f.name), false
	case r.Op == wire.OpStatistics:
		stats := wire.AppendField(nil, wire.List("arakoon_stats", wire.Int32("n", 3)))
		return wire.AppendString(wire.AppendOK(nil), stats), false
	case r.Op == wire.OpPing && r.Cluster != f.clusterID():
		return fail(command.CodeUnknownFailure, command.UnknownFailureText)
	case r.Op == wire.OpPing:
		return wire.AppendString(wire.AppendOK(nil), "Arakoon 1.9.25"), false
	case r.Op == wire.OpExpectProgressPossible:
		return wire.AppendBool(wire.AppendOK(nil), true), false
	case r.Update == nil && r.Query == nil:
		return wire.AppendOK(nil), false
	case r.Consistency.Strictness == wire.AtLeast && r.Consistency.LogIndex > int64(f.sets):
		return fail(command.CodeInconsistentRead, wire.MsgNotFresh)
	case r.Consistency.Strictness == wire.Consistent && f.master != f.name:
		if f.master == "" {
			return fail(command.CodeNotMaster, wire.MsgNone)
		}
		return fail(command.CodeNotMaster, f.master)
	case r.Update != nil:
		f.sets++
		result := f.apply(r.Update)
		return wire.AppendResult(nil, r.Op, result), result.Code.Closes()
	default:
		a := f.query(r.Query)
		return wire.AppendQueryResult(nil, r.Op, a), false
	}
}

func (c *cluster) option(key string) command.Option {
	if v, ok := c.data[key]; ok {
		return command.Some(v)
	}
	return command.None
}

func (c *cluster) put(key string, o command.Option) {
	if o.Some {
		c.data[key] = o.Bytes
	} else {
		delete(c.data, key)
	}
}

func (c *cluster) apply(u command.Update) command.Result {
	switch u := u.(type) {
	case command.Set:
		c.data[u.Key] = u.Value
	case command.Confirm:
		c.data[u.Key] = u.Value
	case command.Delete:
		if !c.option(u.Key).Some {
			return command.Failed(command.CodeNotFound, u.Key)
		}
		delete(c.data, u.Key)
	case command.DeletePrefix:
		n := 0
		for k := range c.data { // the order does not matter, because all of them are deleted
			if strings.HasPrefix(k, u.Prefix) {
				delete(c.data, k)
				n++
			}
		}
		return command.Result{Count: n}
	case command.TestAndSet:
		old := c.option(u.Key)
		if old.Equal(u.Expected) {
			c.put(u.Key, u.Wanted)
		}
		return command.Result{Option: old}
	case command.Replace:
		old := c.option(u.Key)
		c.put(u.Key, u.Wanted)
		return command.Result{Option: old}
	case command.Sequence:
		for _, step := range u.Updates {
			if r := c.apply(step); r.Code != command.CodeOK {
				return r
			}
		}
	case command.Assert:
		if !c.option(u.Key).Equal(u.Value) {
			return command.Failed(command.CodeAssertionFailed, u.Key)
		}
	case command.UserFunction:
		return command.Failed(command.CodeUserFunctionFailure, "boom")
	default:
	}
	return command.Result{}
}

func (c *cluster) entries(first, last command.Bound) []command.Entry {
	var l []command.Entry
	for k, v := range c.data { // sorted below
		if first.AdmitsAsLower(k) && last.AdmitsAsUpper(k) {
			l = append(l, command.Entry{Key: k, Value: v})
		}
	}
	slices.SortFunc(l, func(a, b command.Entry) int { return strings.Compare(a.Key, b.Key) })
	return l
}

func cut(l []command.Entry, limit int32) []command.Entry {
	if limit >= 0 && int(limit) < len(l) {
		return l[:limit]
	}
	return l
}

func keys(l []command.Entry) []string {
	var k []string
	for _, e := range l {
		k = append(k, e.Key)
	}
	return k
}

func (c *cluster) query(q command.Query) command.QueryResult {
	switch q := q.(type) {
	case command.Get:
		o := c.option(q.Key)
		if !o.Some {
			return command.Refused(command.CodeNotFound, command.NotFoundText)
		}
		return command.QueryResult{Value: o.Bytes}
	case command.Exists:
		return command.QueryResult{Found: c.option(q.Key).Some}
	case command.Assert:
		if !c.option(q.Key).Equal(q.Value) {
			return command.Refused(command.CodeAssertionFailed, q.Key)
		}
	case command.AssertExists:
		if !c.option(q.Key).Some {
			return command.Refused(command.CodeAssertionFailed, q.Key)
		}
	case command.MultiGet:
		var a command.QueryResult
		for _, k := range q.Keys {
			a.Values = append(a.Values, c.data[k])
		}
		return a
	case command.MultiGetOption:
		var a command.QueryResult
		for _, k := range q.Keys {
			a.Options = append(a.Options, c.option(k))
		}
		return a
	case command.Range:
		return command.QueryResult{Keys: keys(cut(c.entries(q.First, q.Last), q.Max))}
	case command.RangeEntries:
		return command.QueryResult{Entries: cut(c.entries(q.First, q.Last), q.Max)}
	case command.RevRangeEntries:
		l := c.entries(q.Low, q.High)
		slices.Reverse(l)
		return command.QueryResult{Entries: cut(l, q.Max)}
	case command.PrefixKeys:
		return command.QueryResult{Keys: keys(cut(c.entries(command.PrefixBounds(q.Prefix)), q.Max))}
	case command.KeyCount:
		return command.QueryResult{Count: int64(len(c.data))}
	default:
		panic(fmt.Sprintf("%T", q))
	}
	return command.QueryResult{}
}

// shortStall is for tests in which a node stays silent. They must also pass if a slow response of a
// healthy node is taken for a stall.
func shortStall(cfg *Config) { cfg.StallTimeout = 200 * time.Millisecond }

// client returns a Client of the cluster. By default its timeouts do not expire during a test.
func (c *cluster) client(change ...func(*Config)) *Client {
	cfg := Config{Cluster: "ricky", DialTimeout: time.Hour, ProbeDelay: time.Hour, StallTimeout: time.Hour,
		ResponseTimeout: time.Hour}
	if c.piped {
		cfg.Dial = c.dialPipe
	}
	for _, f := range c.nodes {
		cfg.Nodes = append(cfg.Nodes, Node{Name: f.name, Addresses: []string{f.address()}})
	}
	for _, ch := range change {
		ch(&cfg)
	}
	cl, err := New(cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, cl.Close()) })
	return cl
}
