package server

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

const (
	read  = command.RoleRead
	write = command.RoleWrite
	rule  = command.RoleAdmin
)

// A request touches the keys under two prefixes, which may be the same. Roles are granted on the
// prefix p/.
var keyRanges = []struct{ name, first, last string }{{"inside", "p/", "p/"}, {"outside", "q/", "q/"}, {"both", "p/", "q/"}}

// operation is a row of the table of roles.
type operation struct {
	name      string
	needs     command.Role
	keyRanges int // number of keyRanges that apply, or 0 if it affects all keys
	request   func(first, last string) (wire.Op, []byte)
}

func updating(u command.Update) (wire.Op, []byte) { return wire.UpdateOp(u), wire.AppendUpdate(nil, u) }

func querying(q command.Query) (wire.Op, []byte) {
	return wire.QueryOp(q), wire.AppendQuery(nil, wire.Consistency{}, q)
}

func ordering(op wire.Op) func(string, string) (wire.Op, []byte) {
	return func(string, string) (wire.Op, []byte) { return op, wire.AppendCommand(nil, op) }
}

// covering returns the longest common prefix of both.
func covering(first, last string) string {
	if first == last {
		return first
	}
	return ""
}

func sequence(steps ...command.Update) command.Update { return command.Sequence{Updates: steps} }

var value = command.Some([]byte("v"))

var operations = []operation{
	{"get", read, 2, func(p, _ string) (wire.Op, []byte) { return querying(command.Get{Key: p + "k"}) }},
	{"local get", read, 2, func(p, _ string) (wire.Op, []byte) { return wire.OpGet, nettest.Dirty(command.Get{Key: p + "k"}) }},
	{"exists", read, 2, func(p, _ string) (wire.Op, []byte) { return querying(command.Exists{Key: p + "k"}) }},
	{"assert", read, 2, func(p, _ string) (wire.Op, []byte) { return querying(command.Assert{Key: p + "k"}) }},
	{"assert-exists", read, 2, func(p, _ string) (wire.Op, []byte) { return querying(command.AssertExists{Key: p + "k"}) }},
	{"multi-get", read, 3, func(p, q string) (wire.Op, []byte) {
		return querying(command.MultiGet{Keys: []string{p + "k", q + "k"}})
	}},
	{"multi-get-option", read, 3, func(p, q string) (wire.Op, []byte) {
		return querying(command.MultiGetOption{Keys: []string{p + "k", q + "k"}})
	}},
	{"range", read, 3, func(p, q string) (wire.Op, []byte) {
		return querying(command.Range{First: command.Including(p), Last: command.Including(q + "z"), Max: 1})
	}},
	{"range-entries", read, 3, func(p, q string) (wire.Op, []byte) {
		_, end := command.PrefixBounds(q)
		return querying(command.RangeEntries{First: command.Including(p), Last: end, Max: -1})
	}},
	{"rev-range-entries", read, 3, func(p, q string) (wire.Op, []byte) {
		return querying(command.RevRangeEntries{High: command.Including(q + "z"), Low: command.Including(p), Max: -1})
	}},
	{"prefix", read, 3, func(p, q string) (wire.Op, []byte) {
		return querying(command.PrefixKeys{Prefix: covering(p, q), Max: -1})
	}},
	{"sequence that asserts", write, 3, func(p, q string) (wire.Op, []byte) {
		return updating(sequence(command.AssertExists{Key: p + "k"}, command.AssertRange{Prefix: q}))
	}},
	{"count", read, 0, func(_, _ string) (wire.Op, []byte) { return querying(command.KeyCount{}) }},
	{"backup", read, 0, ordering(wire.OpGetDB)},
	{"copy of the store", read, 0, func(_, _ string) (wire.Op, []byte) {
		return wire.OpCopyStore, wire.AppendCopyStore(nil, wire.Consistency{}, 0, false, true)
	}},
	{"full backup", rule, 0, func(_, _ string) (wire.Op, []byte) {
		return wire.OpCreateBackup, wire.AppendCreateBackup(nil, wire.Consistency{}, 0)
	}},
	{"set", write, 2, func(p, _ string) (wire.Op, []byte) { return updating(command.Set{Key: p + "k"}) }},
	{"confirm", write, 2, func(p, _ string) (wire.Op, []byte) { return updating(command.Confirm{Key: p + "k"}) }},
	{"delete", write, 2, func(p, _ string) (wire.Op, []byte) { return updating(command.Delete{Key: p + "k"}) }},
	{"test-and-set", write, 2, func(p, _ string) (wire.Op, []byte) { return updating(command.TestAndSet{Key: p + "k", Wanted: value}) }},
	{"replace", write, 2, func(p, _ string) (wire.Op, []byte) { return updating(command.Replace{Key: p + "k", Wanted: value}) }},
	{"delete-prefix", write, 3, func(p, q string) (wire.Op, []byte) { return updating(command.DeletePrefix{Prefix: covering(p, q)}) }},
	{"sequence", write, 3, func(p, q string) (wire.Op, []byte) {
		return updating(sequence(command.Set{Key: p + "k"}, sequence(command.Set{Key: q + "k"}), command.Set{Key: p + "l"}))
	}},
	{"user function", write, 0, func(_, _ string) (wire.Op, []byte) { return updating(command.UserFunction{Name: "nothing"}) }},
	{"role grant", rule, 3, func(p, q string) (wire.Op, []byte) {
		return updating(command.GrantRole{User: "guest", Grant: command.Grant{Role: read, Prefix: covering(p, q)}})
	}},
	{"role revoke", rule, 3, func(p, q string) (wire.Op, []byte) {
		return updating(command.RevokeRole{User: "guest", Grant: command.Grant{Role: read, Prefix: covering(p, q)}})
	}},
	{"user add", rule, 0, func(_, _ string) (wire.Op, []byte) { return updating(command.AddUser{Name: "new"}) }},
	{"user remove", rule, 0, func(_, _ string) (wire.Op, []byte) { return updating(command.RemoveUser{Name: "new"}) }},
	{"user token", rule, 0, func(_, _ string) (wire.Op, []byte) { return updating(command.SetToken{User: "guest"}) }},
	{"checkpoint", rule, 0, ordering(wire.OpFlushStore)},
	{"optimize", rule, 0, ordering(wire.OpOptDB)},
	{"defragment", rule, 0, ordering(wire.OpDefragDB)},
	{"drop-master", rule, 0, ordering(wire.OpDropMaster)},
	{"collapse", rule, 0, func(_, _ string) (wire.Op, []byte) { return wire.OpCollapseTLogs, wire.AppendCollapse(nil, 0) }},
	{"copy-db-to-head", rule, 0, func(_, _ string) (wire.Op, []byte) { return wire.OpCopyDBToHead, wire.AppendCopyDBToHead(nil, 0) }},
}

// callers are the columns of the table. The first has no certificate, and the second is not a user.
var callers = []struct {
	name  string
	grant command.Grant
}{
	{"", command.Grant{}}, {"outsider", command.Grant{}}, {"idle", command.Grant{}},
	{"reader", command.Grant{Role: read, Prefix: "p/"}}, {"writer", command.Grant{Role: write, Prefix: "p/"}}, {"owner", command.Grant{Role: rule, Prefix: "p/"}},
	{"auditor", command.Grant{Role: read}}, {"editor", command.Grant{Role: write}}, {"chief", command.Grant{Role: rule}},
}

func withCallers(t *testing.T) *securedCluster {
	l := newSecuredCluster(t, 1, func(c *Config) {
		c.Functions = command.Functions{"nothing": func(command.Tx, command.Option) (command.Option, error) { return command.None, nil }}
	})
	l.passLeasePeriod()
	root, ctx := l.withAdminUser(), testContext(t)
	require.NoError(t, root.Admin().AddUser(ctx, "guest"))
	for _, c := range callers[2:] {
		require.NoError(t, root.Admin().AddUser(ctx, c.name))
		if c.grant.Role != 0 {
			require.NoError(t, root.Admin().GrantRole(ctx, c.name, c.grant))
		}
	}
	return l
}

// rawSession is one user's connection to the only node. It reconnects when a response has closed it.
type rawSession struct {
	l      *securedCluster
	dialer certs.Dialer
	conn   net.Conn
	reader *bufio.Reader
}

func (l *securedCluster) rawAs(user string) *rawSession {
	s := &rawSession{l: l, dialer: certs.Dialer{TLS: l.tlsOf(user)}}
	l.t.Cleanup(s.close)
	return s
}

func (s *rawSession) close() {
	if s.conn != nil {
		_ = s.conn.Close()
	}
	s.conn = nil
}

func (s *rawSession) send(t *testing.T, request []byte) {
	if s.conn == nil {
		conn, err := s.dialer.Dial(testContext(t), "n0", s.l.servers[0].ClientAddrs()[0].String())
		require.NoError(t, err)
		s.conn, s.reader, request = conn, bufio.NewReader(conn), append(wire.AppendPrologue(nil, "ricky"), request...)
	}
	_, err := s.conn.Write(request)
	require.NoError(t, err)
}

func (s *rawSession) ask(t *testing.T, op wire.Op, request []byte) wire.Reply {
	s.send(t, request)
	reply, err := wire.ReadReply(s.reader, op)
	require.NoError(t, err)
	for op == wire.OpCopyStore || op == wire.OpCreateBackup {
		_, err = s.reader.Discard(int(reply.Count))
		require.NoError(t, err)
		if reply.Last || reply.Err != nil {
			break
		}
		reply, err = wire.ReadReply(s.reader, op)
		require.NoError(t, err)
	}
	if reply.Err == nil && op == wire.OpGetDB {
		reply.Bytes = make([]byte, reply.Count)
		_, err = io.ReadFull(s.reader, reply.Bytes)
		require.NoError(t, err)
	}
	if reply.Err != nil && reply.Err.Code.Closes() {
		s.close()
	}
	return reply
}

// TestRoles_Table tries every operation, as every kind of caller, on keys inside its prefix, outside, and both.
func TestRoles_Table(t *testing.T) {
	t.Parallel()
	l := withCallers(t)
	for _, c := range callers {
		session, name := l.rawAs(c.name), cmp.Or(c.name, command.Anonymous)
		for _, v := range operations {
			for _, p := range keyRanges[:max(v.keyRanges, 1)] {
				keyRange, inside := p.name, p.name == "inside"
				if v.keyRanges == 0 {
					keyRange, inside = "all keys", false
				}
				t.Run(fmt.Sprintf("%s/%s/%s", v.name, name, keyRange), func(t *testing.T) {
					before := l.servers[0].Reads().Applied()
					op, request := v.request(p.first, p.last)
					refusal := session.ask(t, op, request).Err
					if c.grant.Role >= v.needs && (inside || c.grant.Prefix == "") {
						require.False(t, refusal != nil && refusal.Code == command.CodeDenied, "%v", refusal)
						return
					}
					require.NotNil(t, refusal)
					require.Equal(t, command.CodeDenied, refusal.Code, refusal.Message)
					missing := v.needs
					if v.name == "sequence that asserts" && (c.grant.Role < read || !inside && c.grant.Prefix != "") {
						missing = read // the keys are checked before the role that any log entry needs
					}
					require.Regexp(t, "^"+name+" .*lacks the role "+missing.String()+" on ", refusal.Message)
					require.Equal(t, before, l.servers[0].Reads().Applied(), "a denied request has entered the log")
				})
			}
		}
	}
}

func TestRoles_CountAtOnceOnOpenConnections(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	alice, ctx := l.as("alice"), testContext(t)
	require.NoError(t, alice.Set(ctx, "p/k", nil), "a cluster without users is open")
	require.ErrorContains(t, alice.Admin().AddUser(ctx, "bob"), "first user")
	asNode, err := client.LoadTLS(l.ca.CAPath(), l.ca.CertPath("n0"), l.ca.KeyPath("n0"))
	require.NoError(t, err)
	require.ErrorContains(t, l.clientWith(asNode).Admin().AddUser(ctx, "n0"), "the certificate of node n0")
	root := l.withAdminUser()
	_, err = alice.Get(ctx, "p/k")
	require.ErrorIs(t, err, client.ErrDenied)

	grant := clusterinfo.Grant{Role: write, Prefix: "p/"}
	require.NoError(t, root.Admin().AddUser(ctx, "alice"))
	require.NoError(t, root.Admin().GrantRole(ctx, "alice", grant))
	require.NoError(t, alice.Set(ctx, "p/k", nil))
	require.NoError(t, root.Admin().RevokeRole(ctx, "alice", grant))
	require.EqualError(t, alice.Set(ctx, "p/k", nil), `arakoon: SET "p/k": denied: alice lacks the role write on "p/k"`)

	require.ErrorIs(t, root.Admin().RemoveUser(ctx, "root"), client.ErrRefused)
	require.ErrorIs(t, root.Admin().RevokeRole(ctx, "root", clusterinfo.Grant{Role: rule}), client.ErrRefused)
	require.ErrorIs(t, alice.Admin().RemoveUser(ctx, "root"), client.ErrDenied)
	for _, line := range []string{`order="user add root" user=root`, `order="role grant alice write \"p/\"" user=root`,
		`order="user remove root" user=alice`, "outcome=denied", "outcome=failed"} {
		nettest.Eventually(t, line, func() bool { return strings.Contains(l.logs.String(), line) })
	}
}

// Arakoon's clients raise ArakoonBadInput for 0x26, with the message, and keep the connection.
func TestRoles_OldClientsGetACodeThatTheyKnow(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	l.withAdminUser()
	s := l.rawAs("alice")
	s.send(t, append(nettest.Set("k", "v"), wire.AppendCommand(nil, wire.OpWhoMaster)...))
	want := wire.AppendString(binary.LittleEndian.AppendUint32(nil, 0x26), `denied: alice is not a known user and lacks the role write on "k"`)
	want = wire.AppendOption(wire.AppendOK(want), command.Some([]byte("n0")))
	got := make([]byte, len(want))
	_, err := io.ReadFull(s.reader, got)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))
}

func TestRoles_AClientCantNameItsOwnUser(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	l.withAdminUser()
	for _, u := range []command.Update{command.UpdateAs{User: "root", Update: command.AddUser{Name: "eve"}}, command.Set{Key: "k"},
		command.Authenticated{UserChange: command.AddUser{Name: "eve"}}} {
		request := wire.AppendString(wire.AppendCommand(nil, wire.OpChangeUser), command.Encode(u))
		require.Equal(t, command.CodeUnknownFailure, l.rawAs("eve").ask(t, wire.OpChangeUser, request).Err.Code)
	}
}

// A ballot exempts an update from authorization, and a lease could belong to another user.
func TestRoles_ALoadCantBypassAuthorization(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	l.withAdminUser()
	put := mvcc.Encode(mvcc.Txn{Then: []mvcc.Request{mvcc.Put{Key: "k"}}})
	for _, c := range []struct {
		update command.Update
		want   command.Code
	}{
		{command.UpdateAs{User: "root", Update: command.MVCCUpdate{Request: put}}, command.CodeUnknownFailure},
		{command.MVCCUpdate{Request: put, Ballot: "\xff"}, command.CodeUnknownFailure},
		{command.MVCCUpdate{Request: mvcc.Encode(mvcc.Revoke{ID: 1})}, command.CodeBadInput},
		{command.MVCCUpdate{Request: put}, command.CodeDenied},
		{command.RecordLoad{}, command.CodeDenied},
	} {
		request := wire.AppendString(wire.AppendCommand(nil, wire.OpLoad), command.Encode(c.update))
		require.Equal(t, c.want, l.rawAs("eve").ask(t, wire.OpLoad, request).Err.Code, command.Describe(c.update))
	}
}

// A certificate of another CA may have any name. On a port that accepts unauthenticated clients, it counts as anonymous.
func TestRoles_AForeignCertificateIsAnonymous(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	l.withAdminUser()
	err := l.clientWith(foreignTLS(t, l, "root")).Set(testContext(t), "k", nil)
	require.ErrorIs(t, err, client.ErrDenied)
	require.ErrorContains(t, err, `anonymous is not a known user and lacks the role write on "k"; the client certificate was ignored: TLS: the certificate is signed by an untrusted CA`)
}
