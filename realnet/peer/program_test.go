package peer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgram_IsNotAnnouncedToAnOlderRelease(t *testing.T) {
	transport := &Transport{cfg: &Config{ProgramToken: "secret"}}
	require.Zero(t, transport.program(programSince-1), "that release would reject the introduction")
	require.NotZero(t, transport.program(programSince))
}
