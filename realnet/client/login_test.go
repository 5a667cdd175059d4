package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func acceptLogin(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, `{"token":"new"}`) }

func stallLogin(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the server notices a closed connection only after the body
	<-r.Context().Done()
}

// loginAt returns the settings for a login at one etcd port for each handler.
func loginAt(t *testing.T, handlers ...http.HandlerFunc) LoginConfig {
	cfg := LoginConfig{User: "alice", Password: "secret", Timeout: time.Hour}
	for _, handler := range handlers {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		cfg.Endpoints = append(cfg.Endpoints, server.Listener.Addr().String())
	}
	return cfg
}

func TestLogIn_DoesNotWaitForAStalledNode(t *testing.T) {
	abandoned := make(chan struct{})
	stalled := func(w http.ResponseWriter, r *http.Request) {
		stallLogin(w, r)
		close(abandoned)
	}
	healthy := func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-abandoned:
			t.Error("the second node was tried only after the first had timed out")
		case <-time.After(100 * time.Millisecond):
		}
		acceptLogin(w, r)
	}
	login, err := LogIn(t.Context(), loginAt(t, stalled, healthy))
	require.NoError(t, err)
	defer login.Close()
	require.Equal(t, "new", login.Token())
}

func TestLogIn_DistinguishesAWrongPasswordFromAWrongPort(t *testing.T) {
	_, err := LogIn(t.Context(), loginAt(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"message":"etcdserver: authentication failed, invalid user ID or password"}`)
	}))
	require.ErrorIs(t, err, ErrDenied)
	require.EqualError(t, err, `arakoon: LOGIN "alice": denied: the name or the password is wrong`)

	_, err = LogIn(t.Context(), loginAt(t, func(http.ResponseWriter, *http.Request) {}))
	require.ErrorIs(t, err, ErrUnavailable)
	require.ErrorContains(t, err, "is not an etcd port")

	_, err = LogIn(t.Context(), loginAt(t))
	require.ErrorContains(t, err, "Endpoints is empty")
}

func TestLogIn_RefusesAPasswordThatJSONWouldAlter(t *testing.T) {
	cfg := loginAt(t, acceptLogin)
	cfg.Password = "caf\xff"
	_, err := LogIn(t.Context(), cfg)
	require.ErrorContains(t, err, "not valid UTF-8")
}

func TestLogin_RenewsItsTokenAfterTheContextOfLogInHasEnded(t *testing.T) {
	var logins atomic.Int32
	ctx, cancel := context.WithCancel(t.Context())
	login, err := LogIn(ctx, loginAt(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"token":"%d"}`, logins.Add(1))
	}))
	cancel()
	require.NoError(t, err)
	defer login.Close()
	login.triedAt = time.Time{}
	require.Eventually(t, func() bool { return login.Token() != "1" }, time.Minute, time.Millisecond)
}

func TestLogin_ReturnsThePreviousTokenWhileTheRenewalStalls(t *testing.T) {
	login := &Login{ctx: t.Context(), cfg: loginAt(t, stallLogin)}
	login.token.Store("previous")
	require.Equal(t, "previous", login.Token())
}
