package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestForger_KnowsEveryKindOfMessage(t *testing.T) {
	for k, msg := range messageTypes {
		require.Equal(t, core.MessageKind(k+1), msg.Kind())
	}
	// If there were another kind, the decoder would accept it with some number of zero bytes.
	encoded := core.AppendEnvelope(nil, &core.Envelope{Version: core.Version, Msg: &core.Probe{}})[:1]
	encoded = append(encoded, byte(len(messageTypes)+1))
	for range 500 {
		encoded = append(encoded, 0)
		_, err := core.DecodeEnvelope(encoded)
		require.Error(t, err, "add the new kind to messageTypes")
	}
}
