package client

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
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

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, body)
	}
}

func TestLogIn_IsRetryableOnlyIfALaterAttemptMaySucceed(t *testing.T) {
	wrongPassword := respond(http.StatusBadRequest, `{"message":"etcdserver: authentication failed, invalid user ID or password"}`)
	nativePort := respond(http.StatusBadRequest, "this is a client port")
	noMaster := respond(http.StatusServiceUnavailable, `{"message":"etcdserver: no leader"}`)
	for name, c := range map[string]struct {
		ports []http.HandlerFunc
		want  error
		text  string
	}{
		"wrong password":     {[]http.HandlerFunc{wrongPassword}, ErrDenied, `LOGIN "alice": denied: the name or the password is wrong`},
		"native port":        {[]http.HandlerFunc{nativePort}, ErrRefused, "is not an etcd port"},
		"other JSON server":  {[]http.HandlerFunc{respond(http.StatusOK, "{}")}, ErrRefused, "is not an etcd port"},
		"no master":          {[]http.HandlerFunc{noMaster}, ErrUnavailable, "no leader"},
		"proxy without node": {[]http.HandlerFunc{respond(http.StatusBadGateway, "<html>")}, ErrUnavailable, "502"},
		"one may recover":    {[]http.HandlerFunc{nativePort, noMaster, nativePort}, ErrUnavailable, "no leader"},
	} {
		_, err := LogIn(t.Context(), loginAt(t, c.ports...))
		require.ErrorIs(t, err, c.want, name)
		require.ErrorContains(t, err, c.text, name)
	}

	for _, endpoints := range [][]string{nil, {"host"}, {"http://host:2379"}} {
		_, err := LogIn(t.Context(), LoginConfig{User: "alice", Endpoints: endpoints})
		require.ErrorContains(t, err, "ndpoint")
		require.False(t, Retryable(err))
	}
}

func TestLogIn_FailsIfItsContextIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cfg := loginAt(t, stallLogin)
	for _, cfg.AllowLocal = range []bool{false, true} {
		_, err := LogIn(ctx, cfg)
		require.ErrorIs(t, err, context.Canceled)
	}
}

// loggedIn returns a client of a piped cluster, whose logins get the result of token after 100 ms.
func loggedIn(t *testing.T, c *cluster, token func() string) *Client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			request, err := http.ReadRequest(bufio.NewReader(far))
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, request.Body)
			time.Sleep(100 * time.Millisecond)
			_, _ = fmt.Fprintf(far, "HTTP/1.1 200 OK\r\n\r\n{\"token\":%q}", token())
		}()
		return near, nil
	}
	login, err := LogIn(t.Context(), LoginConfig{User: "alice", Endpoints: []string{"etcd:1"}, Dial: dial})
	require.NoError(t, err)
	t.Cleanup(login.Close)
	client, err := New(Config{Cluster: "ricky", Nodes: []Node{{"a", []string{"a:1"}}}, Dial: c.dialPipe, Login: login})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestLogin_NoCallIsDeniedWhenTheTokenBecomesInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPipedCluster(t, "a")
		c.nodes[0].hook = func(r wire.Request) reaction {
			if r.Op != wire.OpWatch {
				return reaction{}
			}
			message := watch.AppendPart(nil, watch.Part{Token: ResumeToken{Cluster: [16]byte{1}, Instance: 1}})
			return reaction{say: append(wire.AppendWatchHeader(nil, time.Second, len(message)), message...)}
		}
		var logins atomic.Int32
		c.validToken = "first"
		client := loggedIn(t, c, func() (token string) {
			logins.Add(1)
			c.set(func() { token = c.validToken })
			return token
		})
		calls := map[string]func() error{
			"update": func() error { return client.Set(t.Context(), "k", nil) },
			"read": func() error {
				_, err := client.Exists(t.Context(), "k")
				return err
			},
			"watch": func() (err error) {
				for _, err = range client.Watch(t.Context(), "", ResumeToken{}) {
					break
				}
				return err
			},
		}
		for name, call := range calls {
			require.NoError(t, call(), name)
			time.Sleep(2 * deniedPeriod)
			c.set(func() { c.validToken = name })
			before := logins.Load()
			var callers sync.WaitGroup
			for range 8 {
				callers.Go(func() { assert.NoError(t, call(), name) })
			}
			callers.Wait()
			require.Equal(t, before+1, logins.Load(), name)
		}
		require.Equal(t, 9, c.executed(), "each update is executed once")
	})
}

func TestLogin_AUserWithoutTheRoleIsDeniedAndLogsInOncePerPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPipedCluster(t, "a")
		c.validToken = "of another user"
		var logins atomic.Int32
		client := loggedIn(t, c, func() string { return fmt.Sprint(logins.Add(1)) })
		for start := time.Now(); time.Since(start) < 5*deniedPeriod; time.Sleep(10 * time.Millisecond) {
			require.ErrorIs(t, client.Set(t.Context(), "k", nil), ErrDenied)
		}
		require.LessOrEqual(t, logins.Load(), int32(6))
	})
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
	login.last.began = time.Time{}
	require.Eventually(t, func() bool { return login.Token() != "1" }, time.Minute, time.Millisecond)
}

func TestLogin_ReturnsThePreviousTokenWhileTheRenewalStalls(t *testing.T) {
	login := &Login{ctx: t.Context(), cfg: loginAt(t, stallLogin)}
	login.token.Store("previous")
	require.Equal(t, "previous", login.Token())
}
