package simnet

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func TestABurstDropsConsecutiveMessages(t *testing.T) {
	began := false
	w := newWires(ruled(func(id choice.Identity, _ choice.Odds) int {
		if id.Kind == choice.DecideBurst && id.N == 3 && !began {
			began = true
			return 3
		}
		if id.Kind == choice.DecideBurstLose {
			return 1
		}
		return 0
	}), func(o *config.Options) { o.Burst = 1 })
	for k := 1; k <= 10; k++ {
		w.send(k)
	}
	w.until(hop)
	require.Equal(t, 4, BurstLengths[2])
	require.Equal(t, []int{1, 2, 7, 8, 9, 10}, w.received())
	require.EqualValues(t, 4, w.counts[config.FaultBurst])
}

// The share of messages lost in bursts matches the configured odds, and the losses are consecutive.
func TestBurstLossesAreConsecutiveAndMatchTheOdds(t *testing.T) {
	w := newWires(choice.NewRandom(1), func(o *config.Options) { o.Burst, o.FIFO = 10_000, true })
	const sent = 20_000
	lost, alone := 0, 0
	for k := range sent {
		before := w.counts[config.FaultBurst]
		burst := w.net.Links[0][1].burst
		w.send(k)
		if w.counts[config.FaultBurst] > before {
			lost++
			if burst == 0 && w.net.Links[0][1].burst == 0 {
				alone++
			}
		}
	}
	// A burst lasts 14.6 messages on average and drops 80 % of them.
	require.InDelta(t, 0.01*14.6*0.8*sent/(1+0.01*14.6), lost, 0.02*sent)
	require.Zero(t, alone)
}

func TestLossByKindSparesTheOthers(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{choice.DecideLoseKind: 1}), func(o *config.Options) { o.LoseKind, o.LoseKindRate = "heartbeats", 500_000 })
	w.sendMessage(&core.Heartbeat{})
	w.sendMessage(&core.HeartbeatReply{})
	w.send(1)
	w.until(hop)
	require.Equal(t, []int{1}, w.received())
	require.EqualValues(t, 2, w.counts[config.FaultLoseKind])
}

func TestAFullQueueDropsNewMessages(t *testing.T) {
	w := newWires(choice.Schedule(nil), func(o *config.Options) { o.Bandwidth, o.Queue = 1_000, 300 })
	for k := 1; k <= 10; k++ {
		w.send(k) // about 130 bytes each: 130 ms
	}
	w.until(300 * 1_000_000)
	require.Equal(t, []int{1, 2}, w.received(), "two have left")
	w.send(11)
	w.until(900 * 1_000_000)
	require.Equal(t, []int{3, 11}, w.received(), "with more than 300 bytes waiting, nothing was taken in")
	require.EqualValues(t, 7, w.counts[config.FaultQueue])
}

func TestACloggedLinkLosesNoMessage(t *testing.T) {
	w := newWires(choice.Schedule(nil), nil)
	w.send(1)
	w.net.Links[0][1].CloggedUntil = 10 * hop
	w.until(5 * hop)
	w.send(2)
	w.until(10*hop - 1)
	require.Empty(t, w.received())
	w.send(3)
	w.until(10 * hop)
	require.Equal(t, []int{1, 2}, w.received())
	w.until(12 * hop)
	require.Equal(t, []int{3}, w.received())
}

func TestMessagesOfAnIterationShareAFrame(t *testing.T) {
	for _, share := range []bool{false, true} {
		w := newWires(choice.Schedule(nil), func(o *config.Options) { o.ShareFrames = share })
		for k := 1; k <= 3; k++ {
			w.net.Send(&core.Envelope{From: 0, To: 1, Msg: &core.Chosen{Commit: core.Instance(k)}})
		}
		w.net.Flush(0)
		require.Len(t, w.coming, map[bool]int{false: 3, true: 1}[share])
		w.until(hop)
		require.Equal(t, []int{1, 2, 3}, w.received())
	}
}

func TestSitesHaveTheirOwnDelaysByDirection(t *testing.T) {
	w := newWires(choice.Schedule(nil), func(o *config.Options) { o.Delay, o.Sites, o.Far, o.FarBack = "local", 2, "late", "wan" })
	delays := func(name string) choice.Distribution { return choice.MessageDelays(name, w.opts.Lease) }
	require.Equal(t, delays("late"), w.net.Links[0][1].delay)
	require.Equal(t, delays("wan"), w.net.Links[1][0].delay)
	require.Equal(t, delays("local"), w.net.Links[0][2].delay, "n0 and n2 are at one site")
	require.Equal(t, delays("local"), w.net.Links[2][0].delay)
}

// A message is replayed although its first copy was dropped, and although both ends have restarted
// since.
func TestAnyEarlierMessageCanBeReplayed(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{choice.DecideReplay: 20}), func(o *config.Options) { o.Replay = 1 })
	c := Around("cut", 0b001, 0b111)
	w.net.Begin(c)
	w.send(1)
	w.net.End(c)
	w.send(2)
	w.ends[0].Life, w.ends[1].Life = 7, 8
	w.until(hop)
	require.Equal(t, []int{2}, w.received())
	w.until(int64(w.opts.Lease) * 20)
	require.Equal(t, []int{1, 2}, w.received())
	require.EqualValues(t, 2, w.counts[config.FaultReplay])
	require.EqualValues(t, 3, w.counts[config.FaultLate])
	require.Zero(t, w.net.replays)

	w.send(3)
	w.healed = true
	w.until(int64(w.opts.Lease) * 60)
	require.Equal(t, []int{3}, w.received(), "all faults have ended")
}

func TestMessagesKeptForReplayAreBounded(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{choice.DecideReplay: 1}), func(o *config.Options) { o.Replay = 1 })
	for k := range 3 * maxReplays {
		w.send(k)
	}
	require.Equal(t, maxReplays, w.net.replays)
}
