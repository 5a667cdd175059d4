package admission

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// server serves one update in each step of 10 ms.
type server struct {
	Scheduler[arrival]
	now             core.Time
	served, refused map[string]int // by label
	lastWait        time.Duration
}

type arrival struct {
	label string
	at    core.Time
}

func newServer() *server {
	return &server{Scheduler: Scheduler[arrival]{Window: 1 << 30}, served: map[string]int{}, refused: map[string]int{}}
}

func (s *server) send(count int, label string, demand core.Demand) {
	for range count {
		s.Push(Update{Demand: demand}, arrival{label, s.now})
	}
}

// run sends the given number of updates with a timeout of 5 s in each step.
func (s *server) run(d time.Duration, perStep int) {
	for end := s.now.Add(d); s.now < end; s.now = s.now.Add(10 * time.Millisecond) {
		s.send(perStep, "load", core.Demand{Remaining: 5 * time.Second})
		if a, ticket, ok := s.Next(); ok {
			s.Done(ticket)
			s.served[a.label]++
			s.lastWait = s.now.Sub(a.at)
		}
		if s.now >= s.ShedDue() {
			s.Shed(s.now, func(a arrival) core.Time { return a.at }, func(a arrival) { s.refused[a.label]++ })
		}
	}
}

func TestShed_OverloadShortensTheQueueButABurstStillWaits(t *testing.T) {
	s := newServer()
	s.run(10*time.Second, 3)
	require.Equal(t, 1000, s.served["load"])
	require.LessOrEqual(t, s.lastWait, time.Second)

	s.send(150, "other client", core.Demand{Client: "other", Remaining: 5 * time.Second})
	s.send(150, "long timeout", core.Demand{Remaining: 11 * time.Second})
	s.send(1, "maximal timeout", core.Demand{Remaining: math.MaxInt64, Waited: time.Second})
	s.send(150, "no deadline", core.Demand{})
	s.run(6*time.Second, 3)
	s.run(4*time.Second, 0)
	s.send(390, "burst", core.Demand{Remaining: 5 * time.Second})
	s.run(4*time.Second, 0)
	delete(s.refused, "load")
	require.Empty(t, s.refused)
	require.Zero(t, s.Waiting())
}

func TestShed_AnEarlierWaitCounts(t *testing.T) {
	s := newServer()
	s.send(100, "u", core.Demand{Remaining: 5 * time.Second}.After(3500*time.Millisecond))
	s.run(time.Second, 0)
	require.InDelta(t, 50, s.refused["u"], 1)
}
