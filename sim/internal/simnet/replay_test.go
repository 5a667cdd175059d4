package simnet

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// zeroMessages returns a message of every kind that the codec accepts.
func zeroMessages(t *testing.T) []core.Message {
	var all []core.Message
	version := core.AppendEnvelope(nil, &core.Envelope{Msg: &core.Probe{}})[0]
	for kind := range byte(maxKinds) {
		for b := []byte{version, kind}; len(b) < 256; b = append(b, 0) {
			if env, err := core.DecodeEnvelope(b); err == nil {
				all = append(all, env.Msg)
				break
			}
		}
	}
	require.Len(t, all, len(strings.Fields(strings.Join(oracle.MessageNames[:], " "))))
	return all
}

func replayingWires(decision choice.DecisionKind) *wires {
	return newWires(always(map[choice.DecisionKind]int{decision: 1}), func(o *config.Options) { o.StaleResponse = 1 })
}

// exchange lets n1 send a request to n0, and n0 send the response unless it is nil.
func (w *wires) exchange(request, response core.Message) {
	w.net.Send(&core.Envelope{From: 1, To: 0, Msg: request})
	w.net.Flush(1)
	w.until(w.now + hop)
	if response != nil {
		w.sendMessage(response)
		w.until(w.now + hop)
	}
}

func TestEveryKindOfResponseIsReplayedForTheNextRequest(t *testing.T) {
	for _, c := range []struct {
		name     string
		decision choice.DecisionKind
		restarts []int
	}{
		{"without a restart", choice.DecideStaleResponse, nil},
		{"after a restart of the sender", choice.DecideStaleResponse, []int{0}},
		{"after a restart of the recipient", choice.DecideInheritedResponse, []int{1}},
		{"after a restart of both", choice.DecideInheritedResponse, []int{0, 1}},
	} {
		for _, msg := range zeroMessages(t) {
			w := replayingWires(c.decision)
			w.exchange(msg, msg)
			w.until(int64(w.opts.Lease))
			for _, node := range c.restarts {
				w.ends[node].Life++
			}
			w.kinds = nil
			w.exchange(msg, nil)
			require.Empty(t, w.failure)
			require.Equal(t, []core.MessageKind{msg.Kind(), msg.Kind()}, w.kinds, "%T %s", msg, c.name)
		}
	}
}

func TestANewProcessReceivesTheResponseToTheRequestWithTheSameNumber(t *testing.T) {
	w := replayingWires(choice.DecideInheritedResponse)
	for number := range 3 * numberedRequests {
		w.exchange(&core.Fetch{}, &core.Chosen{Commit: core.Instance(number)})
	}
	require.Len(t, w.received(), 3*numberedRequests)
	w.ends[1].Life++
	for number := range numberedRequests {
		w.exchange(&core.Probe{}, nil)
		require.Empty(t, w.received(), "a request of another kind")
		w.exchange(&core.Fetch{}, nil)
		require.Equal(t, []int{number}, w.received())
	}
}

func TestTheLatestResponseIsReplayedOnceAfterAPause(t *testing.T) {
	w := replayingWires(choice.DecideStaleResponse)
	w.exchange(&core.Fetch{}, &core.Chosen{Commit: 1})
	w.exchange(&core.Fetch{}, &core.Chosen{Commit: 2})
	require.Equal(t, []int{1, 2}, w.received())
	w.until(int64(w.opts.Lease))
	w.exchange(&core.Fetch{}, nil)
	w.exchange(&core.Fetch{}, nil)
	require.Equal(t, []int{2}, w.received())
}

func TestDiscardedResponsesAreNotReplayed(t *testing.T) {
	w := replayingWires(choice.DecideStaleResponse)
	w.exchange(&core.Fetch{}, &core.Chosen{Commit: 1})
	w.until(int64(w.opts.Lease))
	w.net.Discard(0)
	w.exchange(&core.Fetch{}, nil)
	require.Equal(t, []int{1}, w.received())
}
