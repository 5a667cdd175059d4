package cluster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

func TestForger_KnowsEveryKindOfMessage(t *testing.T) {
	var names []string
	for _, msg := range messageTypes {
		names = append(names, oracle.MessageNames[msg.Kind()])
	}
	require.Equal(t, strings.Fields(strings.Join(oracle.MessageNames[:], " ")), names)
	// If there were another kind, the decoder would accept it with some number of zero bytes.
	encoded := core.AppendEnvelope(nil, &core.Envelope{Version: core.Version, Msg: &core.Probe{}})[:1]
	encoded = append(encoded, byte(len(oracle.MessageNames)))
	for range 500 {
		encoded = append(encoded, 0)
		_, err := core.DecodeEnvelope(encoded)
		require.Error(t, err, "add the new kind to messageTypes")
	}
}
