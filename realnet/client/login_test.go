package client

import (
	"bufio"
	"cmp"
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

	"github.com/openvstorage/arakoon-go/kvstore/command"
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

func respondWithoutHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	nc, _, _ := http.NewResponseController(w).Hijack()
	defer nc.Close()
	_, _ = nc.Write(wire.AppendError(nil, command.CodeNotSupported, wire.MsgTLSOnly))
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
		"TLS port":           {[]http.HandlerFunc{respond(http.StatusUpgradeRequired, "")}, ErrTLS, "TLS"},
		"other protocol":     {[]http.HandlerFunc{respondWithoutHTTP}, ErrRefused, "is not an etcd port"},
		"no master":          {[]http.HandlerFunc{noMaster}, ErrUnavailable, "no leader"},
		"proxy without node": {[]http.HandlerFunc{respond(http.StatusBadGateway, "<html>")}, ErrUnavailable, "502"},
		"one may recover":    {[]http.HandlerFunc{nativePort, noMaster, nativePort}, ErrUnavailable, "no leader"},
	} {
		_, err := LogIn(t.Context(), loginAt(t, c.ports...))
		require.ErrorIs(t, err, c.want, name)
		require.ErrorContains(t, err, c.text, name)
	}

	for _, endpoints := range [][]string{nil, {"host"}, {"http://host:2379"}, {"host:0"}, {"host:99999"}} {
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

// account is a user of a piped cluster with one node, and a client that has logged in as that user.
type account struct {
	*cluster
	client *Client
	logins atomic.Int32
	// response, if not empty, is the response to a login instead of the valid token. It is guarded by mu.
	response string
}

func newAccount(t *testing.T) *account {
	a := &account{cluster: newPipedCluster(t, "a")}
	a.validToken = "first"
	a.nodes[0].hook = func(r wire.Request) reaction {
		if r.Op != wire.OpWatch {
			return reaction{}
		}
		message := watch.AppendPart(nil, watch.Part{Token: ResumeToken{Cluster: [16]byte{1}, Instance: 1}})
		return reaction{say: append(wire.AppendWatchHeader(nil, time.Second, len(message)), message...)}
	}
	login, err := LogIn(t.Context(), LoginConfig{User: "alice", Endpoints: []string{"etcd:1"}, Dial: a.dialLogin})
	require.NoError(t, err)
	t.Cleanup(login.Close)
	a.client, err = New(Config{Cluster: "ricky", Nodes: []Node{{"a", []string{"a:1"}}}, Dial: a.dialPipe, Login: login})
	require.NoError(t, err)
	t.Cleanup(func() { _ = a.client.Close() })
	return a
}

// dialLogin returns a connection on which a login takes 100 ms.
func (a *account) dialLogin(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	a.nodes[0].wg.Go(func() {
		defer far.Close()
		request, err := http.ReadRequest(bufio.NewReader(far))
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, request.Body)
		a.logins.Add(1)
		time.Sleep(100 * time.Millisecond)
		var response string
		a.set(func() { response = cmp.Or(a.response, fmt.Sprintf("200 OK\r\n\r\n{\"token\":%q}", a.validToken)) })
		_, _ = fmt.Fprint(far, "HTTP/1.1 ", response)
	})
	return near, nil
}

// forEachKindOfCall runs test with a new account, and a call that has succeeded once.
func forEachKindOfCall(t *testing.T, test func(t *testing.T, a *account, call func() error)) {
	for name, call := range map[string]func(context.Context, *Client) error{
		"update": func(ctx context.Context, c *Client) error { return c.Set(ctx, "k", nil) },
		"read": func(ctx context.Context, c *Client) error {
			_, err := c.Exists(ctx, "k")
			return err
		},
		"watch": func(ctx context.Context, c *Client) (err error) {
			for _, err = range c.Watch(ctx, "", ResumeToken{}) {
				break
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newAccount(t)
				limited := func() error {
					ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
					defer cancel()
					return call(ctx, a.client)
				}
				require.NoError(t, limited())
				test(t, a, limited)
			})
		})
	}
}

func TestLogin_NoCallIsDeniedWhenTheTokenBecomesInvalid(t *testing.T) {
	forEachKindOfCall(t, func(t *testing.T, a *account, call func() error) {
		for _, token := range []string{"second", "third"} {
			a.set(func() { a.validToken = token })
			var callers sync.WaitGroup
			for range 8 {
				callers.Go(func() { assert.NoError(t, call()) })
			}
			callers.Wait()
		}
		require.EqualValues(t, 3, a.logins.Load())
		require.Contains(t, []int{0, 1 + 2*8}, a.executed(), "each update is executed once")
	})
}

func TestLogin_AnOutageOfTheLoginIsNoDenial(t *testing.T) {
	forEachKindOfCall(t, func(t *testing.T, a *account, call func() error) {
		a.set(func() {
			a.validToken = "second"
			a.response = "503 Service Unavailable\r\n\r\n" + `{"message":"etcdserver: no leader"}`
		})
		err := call()
		require.True(t, Retryable(err), err)
		require.ErrorContains(t, err, `LOGIN "alice"`)

		time.AfterFunc(time.Second, func() { a.set(func() { a.response = "" }) })
		require.NoError(t, call())
	})
}

func TestLogin_AnOutdatedPasswordIsReportedAndTriedOncePerPeriod(t *testing.T) {
	forEachKindOfCall(t, func(t *testing.T, a *account, call func() error) {
		a.set(func() {
			a.validToken = "second"
			a.response = "400 Bad Request\r\n\r\n" + `{"message":"authentication failed"}`
		})
		for start := time.Now(); time.Since(start) < 5*failurePeriod; time.Sleep(10 * time.Millisecond) {
			err := call()
			require.ErrorIs(t, err, ErrDenied)
			require.ErrorContains(t, err, `LOGIN "alice": denied: the name or the password is wrong`)
		}
		require.EqualValues(t, 1+5, a.logins.Load())
	})
}

func TestLogin_ACallEndsIfEveryTokenIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAccount(t)
		a.nodes[0].setHook(func(r wire.Request) reaction {
			if r.Update == nil {
				return reaction{}
			}
			a.set(func() { a.validToken += "+" })
			return reaction{say: wire.AppendError(nil, command.CodeDenied, "the password of alice has changed since the login")}
		})
		require.ErrorIs(t, a.client.Set(t.Context(), "k", nil), ErrDenied)
		require.EqualValues(t, 1+maxRejections, a.logins.Load())
	})
}

func TestLogin_AMissingRoleCausesNoLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAccount(t)
		require.NoError(t, a.client.Set(t.Context(), "k", nil))
		a.nodes[0].setHook(func(wire.Request) reaction {
			return reaction{say: wire.AppendError(nil, command.CodeDenied, "alice lacks the role write")}
		})
		require.ErrorIs(t, a.client.Set(t.Context(), "k", nil), ErrDenied)
		require.EqualValues(t, 1, a.logins.Load())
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
	login := &Login{ctx: t.Context(), cfg: loginAt(t, stallLogin), last: &renewal{}}
	login.token.Store("previous")
	require.Equal(t, "previous", login.Token())
}
