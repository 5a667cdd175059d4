package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// build restarts a node with these functions.
func (c *cluster) build(h *host, functions ...string) {
	h.cfg.Functions = FunctionSetOf(functions)
	c.start(h)
}

// withFunction returns a cluster in which all nodes have function f, and its master.
func withFunction(t *testing.T, list string) (*cluster, *host) {
	seats := seatsOf(list)
	for k := range seats {
		seats[k].Learner = seats[k].Name == "learner"
	}
	c := newClusterOf(t, RuleMajority, seats)
	for _, h := range c.hosts {
		h.cfg.MaxVersion = Version
		c.build(h, "e", "f")
	}
	m := c.elect()
	c.run(3 * m.cfg.LeasePeriod)
	return c, m
}

func TestCheckCall_RefusesWhileANodeInContactLacksTheFunction(t *testing.T) {
	for _, role := range []string{"voter", "learner", "wiped voter"} {
		c, m := withFunction(t, "a b c learner")
		require.NoError(t, m.node.CheckCall("f"), role)
		k := (int(m.cfg.Self) + 1) % 3
		switch role {
		case "learner":
			k = 3
		case "wiped voter":
			c.wipe(k)
		}
		lacking, lease := c.hosts[k], m.cfg.LeasePeriod
		c.build(lacking, "e")
		c.run(lease)
		refused := &CallRefusedError{Function: "f", Node: lacking.name()}
		require.Equal(t, refused, m.node.CheckCall("f"), role)
		require.NoError(t, m.node.CheckCall("e"), role)
		c.crash(k)
		c.run(lease)
		require.Equal(t, refused, m.node.CheckCall("f"), "a %s may only be restarting", role)
		c.run(lease + lease/2)
		require.NoError(t, m.node.CheckCall("f"), "a %s that is down holds calls back", role)
	}
}

func TestCheckCall_ANewMasterDoesntWaitForTheDeadOne(t *testing.T) {
	c, old := withFunction(t, "a b c")
	c.crash(int(old.cfg.Self))
	require.NoError(t, c.elect().node.CheckCall("f"))
}

func TestCheckCall_ANewMasterWaitsForASilentVoterForOneLeasePeriod(t *testing.T) {
	c, old := withFunction(t, "a b c d e")
	c.crash((int(old.cfg.Self) + 1) % 5)
	c.crash(int(old.cfg.Self))
	m := c.elect()
	c.run(m.cfg.LeasePeriod / 2)
	require.ErrorIs(t, m.node.CheckCall("f"), ErrFunctionsUnknown)
	c.run(m.cfg.LeasePeriod/2 + time.Millisecond)
	require.NoError(t, m.node.CheckCall("f"))
}

// Limit: User functions in a binary
func TestFunctions_AreBoundedInEnvelopesAndBinaries(t *testing.T) {
	var names []string
	for k := range MaxFunctions + 1 {
		names = append(names, fmt.Sprint(k))
	}
	most, tooMany := FunctionSetOf(names[1:]), FunctionSetOf(names)
	env := Envelope{Version: Version, Functions: most, Msg: &HeartbeatReply{}}
	got, err := DecodeEnvelope(AppendEnvelope(nil, &env))
	require.NoError(t, err)
	require.Equal(t, env, got)
	for _, env.Functions = range []FunctionSet{tooMany, most[1:]} {
		_, err = DecodeEnvelope(AppendEnvelope(nil, &env))
		require.ErrorIs(t, err, ErrEnvelope)
	}
	cfg := newCluster(t, 1).hosts[0].cfg
	cfg.Functions = tooMany
	require.ErrorContains(t, cfg.Validate(), "1025 user functions, at most 1024")
}
