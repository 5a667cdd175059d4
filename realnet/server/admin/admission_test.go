package admin

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

func smallGate() (*guard.Gate, *guard.Account) {
	gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory}, slog.New(slog.DiscardHandler))
	return gate, gate.Open("alice", &net.TCPAddr{}, func() bool { return true })
}

func TestStatus_MentionsARecentRefusalForSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, account := smallGate()
		s := &Server{cfg: Config{Gate: gate}}
		require.Empty(t, s.tooLarge())
		require.ErrorIs(t, account.NewClaim(admission.Responses).Acquire(t.Context(), 1<<30), admission.ErrTooLarge)
		time.Sleep(reportRefusalFor - time.Second)
		require.Contains(t, s.tooLarge(), "refused a response above its memory limit of 40 MiB")
		time.Sleep(time.Second)
		require.Empty(t, s.tooLarge())
	})
}
