package connect

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func acceptLogin(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, `{"token":"new"}`) }

func stallLogin(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the server notices a closed connection only after the body
	<-r.Context().Done()
}

func etcdPort(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server
}

func appWithUser(t *testing.T) *term.App {
	return &term.App{Ctx: t.Context(), Flags: term.Flags{User: "name:password", Timeout: time.Hour}}
}

func TestLogIn_DoesNotWaitForAStalledNode(t *testing.T) {
	abandoned := make(chan struct{})
	stalled := etcdPort(t, func(w http.ResponseWriter, r *http.Request) {
		stallLogin(w, r)
		close(abandoned)
	})
	healthy := etcdPort(t, func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-abandoned:
			t.Error("the second node was tried only after the first had timed out")
		case <-time.After(100 * time.Millisecond):
		}
		acceptLogin(w, r)
	})
	cfg := &config.Config{Endpoints: []string{stalled.Listener.Addr().String(), healthy.Listener.Addr().String()}}
	require.NoError(t, logIn(appWithUser(t), cfg))
	require.Equal(t, "new", cfg.CurrentToken())
}

func TestLogIn_KeepsItsTokenWhenTheConfigurationIsLoadedAgain(t *testing.T) {
	a := appWithUser(t)
	node := etcdPort(t, acceptLogin)
	endpoints := []string{node.Listener.Addr().String()}
	require.NoError(t, logIn(a, &config.Config{Endpoints: endpoints}))

	node.Close()
	cfg := &config.Config{Endpoints: endpoints}
	require.NoError(t, logIn(a, cfg))
	require.Equal(t, "new", cfg.CurrentToken())
}

func TestLogin_ReturnsThePreviousTokenWhileTheRenewalStalls(t *testing.T) {
	a := appWithUser(t)
	l := &login{ctx: a.Ctx, app: a, addresses: []string{etcdPort(t, stallLogin).Listener.Addr().String()}}
	l.token.Store("previous")
	require.Equal(t, "previous", l.currentToken())
}
