package admin

import (
	"crypto/sha256"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// loading is a follower with users, an unfinished load and a failing backup destination.
type loading struct {
	follower
	policy *auth.Policy
}

func (l loading) Policy() *auth.Policy { return l.policy }

func (l loading) Status() replica.Status {
	st := l.follower.Status()
	st.Archive.Problem = "/mnt/vault is full"
	return st
}

func (l loading) Vitals() Vitals {
	v := l.follower.Vitals()
	v.Loads = []kvstore.Load{{ID: 0xabc, User: "alice", Source: "payroll.dump", Entries: 31415926535}}
	return v
}

func TestAdmin_ShowsDetailsOfLoadsAndBackupsOnlyToCallersWithARole(t *testing.T) {
	var backend loading
	for _, name := range []string{"root", "mallory"} {
		hash := sha256.Sum256([]byte(name))
		for _, change := range []command.UserChange{command.AddUser{Name: name}, command.SetToken{User: name, Hash: hash[:]}} {
			var err error
			backend.policy, err = backend.policy.Apply("root", change)
			require.NoError(t, err)
		}
	}
	s := adminFor(t, backend, "/mnt/vault", nettest.Timeout)
	get := func(path, token string) string {
		page, err := io.ReadAll(begin(t, s, "GET "+path+" HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer "+token+"\r\n\r\n"))
		require.NoError(t, err)
		require.Contains(t, string(page), "0000000000000abc")
		return string(page)
	}
	for _, path := range []string{"/", "/statusz"} {
		for _, detail := range []string{"alice", "payroll.dump", "31415926535", "/mnt/vault"} {
			require.Contains(t, get(path, "root"), detail)
			require.NotContains(t, get(path, "mallory"), detail)
		}
	}
	require.Contains(t, get("/", "root"), "at least 0 of 31415926535 entries")
}
