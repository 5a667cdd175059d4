package connect

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestLogIn_KeepsItsTokenWhenTheConfigurationIsLoadedAgain(t *testing.T) {
	a := &term.App{Ctx: t.Context(), Flags: term.Flags{User: "name:password", Timeout: time.Hour}}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, `{"token":"new"}`) }))
	defer node.Close()
	endpoints := []string{node.Listener.Addr().String()}
	require.NoError(t, logIn(a, &config.Config{Endpoints: endpoints}))

	node.Close()
	cfg := &config.Config{Endpoints: endpoints}
	require.NoError(t, logIn(a, cfg))
	require.Equal(t, "new", cfg.CurrentToken())
}
