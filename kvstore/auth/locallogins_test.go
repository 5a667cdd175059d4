package auth

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestLocalLogin_EndsWithItsLifetimeOrThePassword(t *testing.T) {
	set, _ := password("alice", 1)
	p := after(t, withAlice(t), set)
	logins := &LocalLogins{Lifetime: time.Minute}
	token := command.LocalToken("alice", "secret")
	require.Empty(t, logins.UserOf(p, token, 0))
	logins.Add(p, "alice", token, 0)
	require.Equal(t, "alice", logins.UserOf(p, token, time.Second))
	require.Empty(t, logins.UserOf(p, token, time.Minute))
	require.Empty(t, logins.UserOf(p, command.LocalToken("alice", "guess"), 0))

	again, _ := password("alice", 2)
	for _, change := range []command.UserChange{again, command.SetPassword{User: "alice"}, command.RemoveUser{Name: "alice"}} {
		require.Empty(t, logins.UserOf(after(t, p, change), token, 0))
	}
	_, _, accepted := p.LoginOf(token)
	require.False(t, accepted)
}

func TestLocalLogin_GivesNoOtherIdentityAndEvictsNoOtherUser(t *testing.T) {
	p := withAlice(t)
	logins := &LocalLogins{Lifetime: time.Minute}
	root := command.LocalToken("root", "secret")
	logins.Add(p, "root", root, 0)
	for i := range 2 * maxLocalLogins {
		forged := command.LocalToken("root", fmt.Sprint(i))
		logins.Add(p, "alice", forged, 0)
		require.Empty(t, logins.UserOf(p, forged, 0))
	}
	require.Len(t, logins.byUser["alice"], maxLocalLogins)
	require.Equal(t, "root", logins.UserOf(p, root, 0))
}
