package clustercmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestStatus_NotesAWrongClock(t *testing.T) {
	const note = "the clock is wrong. Next: correct it"
	var s nodeStatus
	s.setHealth(&clusterinfo.Health{Clock: note})
	require.Equal(t, note, notes(&s.page))
}
