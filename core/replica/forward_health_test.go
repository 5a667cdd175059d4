package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func dropLargeUpdates(env core.Envelope) bool {
	m, ok := env.Msg.(*core.Forward)
	return ok && slices.ContainsFunc(m.Updates, func(update []byte) bool { return string(update) == "large" })
}

func TestForwardHealth_LostUpdatesAreReportedUntilTheEvidenceEnds(t *testing.T) {
	faults := map[string]func(core.Envelope) bool{"all": dropKind(core.KindForward), "large": dropLargeUpdates}
	for name, drops := range faults {
		t.Run(name, func(t *testing.T) {
			b, master, followers := newForwardingBench(t, 3)
			b.drops = drops
			b.forward(followers[0], "large")
			b.pass(5 * time.Second)
			require.Zero(t, b.status(followers[0]).Wait)

			b.forward(followers[0], "small")
			b.pass(2 * time.Second)
			want := Wait{Reason: WaitForwarding, Names: []string{b.status(master).Name}}
			require.Equal(t, want, b.status(followers[0]).Wait)
			require.Zero(t, b.status(followers[1]).Wait)

			b.pass(11 * time.Second)
			require.Zero(t, b.status(followers[0]).Forwarding)
			require.Equal(t, want, b.status(followers[0]).Wait)
			b.pass(12 * time.Second)
			require.Zero(t, b.status(followers[0]).Wait, "the node must recover without any request")
		})
	}
}

func TestForwardHealth_ANewMasterIsNotBlamed(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	b.drops = dropKind(core.KindForward)
	for _, k := range followers {
		b.forward(k, fmt.Sprint("u", k))
	}
	b.pass(7 * time.Second)
	b.kill(master)
	b.pass(3 * time.Second)
	for _, k := range followers {
		require.NotEmpty(t, b.status(k).Master)
		require.Zero(t, b.status(k).Wait)
	}
}

func TestForwardHealth_APartitionIsNotReportedAfterItsEnd(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	b.drops = func(env core.Envelope) bool { return int(env.From) == followers[0] || int(env.To) == followers[0] }
	b.forward(followers[0], "u")
	b.pass(10 * time.Second)
	b.drops = nil
	b.requireRanOnce("u")
	require.Zero(t, b.status(followers[0]).Wait)
}

func TestForwardHealth_OverloadAndShortDeadlinesAreNotReported(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	origin := b.nodes[followers[0]]
	// The master receives every update, but the origin applies none in time.
	b.drops = func(env core.Envelope) bool {
		return int(env.To) == followers[0] && env.Msg.Kind() == core.KindAccept || env.Msg.Kind() == core.KindFetch
	}
	b.forward(followers[0], "patient")
	for k := range 30 {
		u := origin.Forward(Request{Update: []byte("hasty"), Tag: k, Demand: core.Demand{Remaining: time.Millisecond}})
		b.pass(500 * time.Millisecond)
		origin.Cancel(u)
		require.NotEqual(t, WaitForwarding, b.status(followers[0]).Wait.Reason)
	}
	require.ErrorIs(t, b.await("patient").Err, ErrOutcomeUnknown)
}

func TestForwardHealth_AppliedUpdatesCountAsResponses(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	b.drops = dropKind(core.KindForwardReply)
	for k := range 10 {
		b.forward(followers[0], fmt.Sprint("u", k))
		b.passWithSlowSyncs(1500*time.Millisecond, func(int) time.Duration { return time.Second })
		require.NotEqual(t, WaitForwarding, b.status(followers[0]).Wait.Reason)
	}
}
