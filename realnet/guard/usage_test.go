package guard

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func record(a *Account, r Request) { a.Record(time.Now(), &r) }

func users(loads []ClientLoad) (names []string) {
	for _, l := range loads {
		names = append(names, l.User)
	}
	return names
}

func TestClients_CountersOutliveConnectionsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newTestGate()
		for range 10 {
			a := openAs(g, "job")
			record(a, Request{Operation: "GET", Key: "k", Received: 100, Sent: 1000})
			a.Close()
			time.Sleep(time.Second)
		}
		load := g.Clients()[0]
		require.InDelta(t, 22e-6, load.Load, 1e-9)
		load.Load = 0
		require.Equal(t, ClientLoad{ClientID: ClientID{"job", "192.0.2.1"}, Requests: 1, Received: 100, Sent: 1000, Idle: 1,
			Operation: "GET", Keys: "k"}, load)

		time.Sleep(10 * time.Second)
		require.InDelta(t, 0.5, g.Clients()[0].Requests, 1e-9)
		time.Sleep(10 * time.Second)
		require.Empty(t, g.Clients())
	})
}

func TestClients_WaitingIsNotLoad(t *testing.T) {
	g, _ := newTestGate()
	record(openAs(g, "victim"), Request{Took: time.Hour})
	record(openAs(g, "costly"), Request{Took: time.Second, Working: time.Second})
	record(openAs(g, "bulky"), Request{Received: 1 << 20})
	require.Equal(t, []string{"costly", "bulky", "victim"}, users(g.Clients()))
}

func TestClients_TheExampleBelongsToMostOfTheLoad(t *testing.T) {
	g, _ := newTestGate()
	a := openAs(g, "mixed")
	record(a, Request{Operation: "Range"}) // a request without a key must not stand for all keys
	for i := range 100 {
		record(a, Request{Operation: "Range", Key: fmt.Sprint("jobs/", i), Working: time.Millisecond})
		for range 10 {
			record(a, Request{Operation: "Range", Key: "health"})
			record(a, Request{Operation: "Put", Key: "jobs/x"})
		}
	}
	require.Equal(t, "Range", g.Clients()[0].Operation)
	require.Regexp(t, `^jobs/\d+$`, g.Clients()[0].Keys)
}

// Limit: Clients with counters
func TestClients_TheBusiestSurviveManyOthers(t *testing.T) {
	g, _ := newTestGate()
	record(openAs(g, "busy"), Request{Working: time.Second})
	quiet := openAs(g, "quiet")
	record(quiet, Request{})
	for i := range 3 * maxClients {
		record(openAs(g, fmt.Sprint(i)), Request{Sent: 1000})
		require.LessOrEqual(t, len(g.usage.clients), maxClients)
	}
	require.Equal(t, "busy", g.Clients()[0].User)
	require.NotContains(t, users(g.Clients()), "quiet")
	record(quiet, Request{Working: time.Hour})
	require.Equal(t, "quiet", g.Clients()[0].User, "an open connection gets new counters")
}

func TestMergeClients_AddsUpTheNodes(t *testing.T) {
	ann, bob := ClientID{"ann", "a"}, ClientID{"bob", "b"}
	require.Equal(t, []ClientLoad{
		{ClientID: ann, Load: 5, Requests: 2, Received: 2, Sent: 2, Idle: 1, Keys: "main"},
		{ClientID: bob, Load: 4},
	}, MergeClients([]ClientLoad{
		{ClientID: ann, Load: 2, Requests: 1, Received: 1, Sent: 1, Idle: 1, Keys: "minor"},
		{ClientID: bob, Load: 4},
		{ClientID: ann, Load: 3, Requests: 1, Received: 1, Sent: 1, Idle: 9, Keys: "main"},
	}))
}

// Limit: Log lines about slow requests
func TestRecord_SlowRequestsCannotHideTheCostlyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, log := newTestGate()
		g.SlowAfter = 300 * time.Millisecond
		g.CostlyAfter = 100 * time.Millisecond
		victim := openAs(g, "victim")
		record(victim, Request{Took: 299 * time.Millisecond, Working: 99 * time.Millisecond})
		record(victim, Request{Working: time.Hour}) // a stream
		stranger := openAs(g, "stranger")
		stranger.hasRole = func() bool { return false }
		record(stranger, Request{Took: time.Hour})
		require.Empty(t, log.String())

		for range 1000 {
			record(victim, Request{Operation: "GET", Took: time.Second})
		}
		record(openAs(g, "job"), Request{Operation: "DELETE_PREFIX", Key: "a/", End: "a0", Received: 7, Sent: 8,
			Took: 3 * time.Second, Working: 2 * time.Second})
		time.Sleep(slowRequestInterval)
		record(victim, Request{Operation: "GET", Took: time.Second})
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		require.Len(t, lines, 3)
		require.Contains(t, lines[1], `msg="costly request" user=job remote=192.0.2.1:0 operation=DELETE_PREFIX `+
			`keys="prefix a/" request_bytes=7 response_bytes=8 waiting=1s working=2s`)
		require.Contains(t, lines[2], "times=1000")
	})
}

func TestRequest_KeysArePrintableAndShort(t *testing.T) {
	long := strings.Repeat("k", maxKeyBytes)
	for want, r := range map[string]Request{
		"":             {},
		`a\n\027\255`:  {Key: "a\n\x1b\xff"},
		long + "...":   {Key: long + "k"},
		"all keys":     {Key: "\x00", End: "\x00"},
		"from a":       {Key: "a", End: "\x00"},
		"from a to z":  {Key: "a", End: "z"},
		"prefix /pod/": {Key: "/pod/", End: "/pod0"},
	} {
		require.Equal(t, want, r.keys())
	}
}

func TestMeter_WorkingExcludesTheWaitForAProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newTestGate()
		var working [2]time.Duration
		for i := range working {
			go func() {
				_, _ = openAs(g, fmt.Sprint(i)).Read(t.Context(), 0, func(m *Meter) {
					m.Working = &working[i]
					for range 3 {
						scanEntries(m, 3000, 0)
						time.Sleep(time.Second)
					}
				})
			}()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Equal(t, [2]time.Duration{3 * time.Second, 3 * time.Second}, working)
	})
}

func BenchmarkRecord(b *testing.B) {
	g, _ := newTestGate()
	a := openAs(g, "user")
	now := time.Now()
	for b.Loop() {
		a.Record(now, &Request{Operation: "GET", Key: "bench/000123", Sent: 100, Took: time.Microsecond})
	}
}
