package members

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// fake is a node that reports the given memberships in order, and then repeats the last one.
// With no memberships, it acts as the OCaml Arakoon, which does not support the query.
type fake struct {
	config.Node
	mu          sync.Mutex
	memberships []clusterinfo.Membership
}

func newFake(t *testing.T, name string, memberships ...clusterinfo.Membership) *fake {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	f := &fake{Node: config.Node{Name: name, IPs: []string{"127.0.0.1"}, ClientPort: l.Addr().(*net.TCPAddr).Port}, memberships: memberships}
	request := wire.AppendUserHook(wire.AppendPrologue(nil, "ricky"), wire.Consistency{}, wire.HookMembers)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			if _, err := io.ReadFull(c, request); err == nil {
				_, _ = c.Write(f.response())
			}
			_ = c.Close()
		}
	}()
	return f
}

func (f *fake) response() []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.memberships) == 0 {
		return wire.AppendError(nil, command.CodeUserHookNotFound, wire.HookMembers)
	}
	m := f.memberships[0]
	f.memberships, m.Source = f.memberships[min(1, len(f.memberships)-1):], f.Name
	text, _ := json.Marshal(m)
	return wire.AppendString(wire.AppendOK(nil), text)
}

// withAdminPort starts an admin port for the fake node.
func (f *fake) withAdminPort(t *testing.T, h http.HandlerFunc) *fake {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	f.AdminPort = s.Listener.Addr().(*net.TCPAddr).Port
	return f
}

func fileOf(nodes ...*fake) *config.Config {
	cfg := &config.Config{File: "f.ini", ClusterID: "ricky"}
	for _, f := range nodes {
		cfg.Nodes = append(cfg.Nodes, f.Node)
	}
	return cfg
}

func voter(name string) clusterinfo.Member {
	return clusterinfo.Member{Name: name, Voter: true, Votes: true}
}

// known returns a membership as reported by a follower, and led as reported by the master a.
func known(members ...clusterinfo.Member) clusterinfo.Membership {
	return clusterinfo.Membership{Cluster: "5a0c91e7", Rule: "majority", Members: members}
}

func led(members ...clusterinfo.Member) clusterinfo.Membership {
	m := known(members...)
	m.Master, m.Serving = "a", true
	return m
}
