package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Every port that serves keys identifies its callers with Identify or auth.Policy.LoginOf.
func TestTokens_OnlyIdentifyLocalAcceptsALocalLogin(t *testing.T) {
	policy, err := (*auth.Policy)(nil).WithAdmin("root")
	require.NoError(t, err)
	tokens := NewTokens(time.Minute, false)
	token := command.LocalToken("root", "secret")
	tokens.AddLocal(policy, "root", token)
	require.Equal(t, "root", tokens.IdentifyLocal(policy, token))
	user, _ := tokens.Identify(policy, token)
	require.Empty(t, user)
}
