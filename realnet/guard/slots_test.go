package guard

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// visitors are connections to a port with few slots. The test sets how long each has been idle.
type visitors struct {
	t    *testing.T
	a    *Slots
	left []string // evicted connections, in order
}

func (v *visitors) enter(name, address string, idle int64) (*Slot, bool) {
	p := &Slot{}
	in := v.a.Acquire(p, &net.TCPAddr{IP: net.ParseIP(address)}, func() { v.left = append(v.left, name) })
	p.idleSince.Store(idle)
	return p, in
}

func TestSlots_EvictsFromTheLargestOrigin(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 4, slog.New(slog.DiscardHandler))}
	v.enter("few", "10.0.0.1", 1)
	v.enter("busy", "10.0.0.2", busy)
	v.enter("idle", "10.0.0.2", 7)
	v.enter("idler", "10.0.0.2", 5)
	require.Empty(t, v.left, "no connection is evicted while slots are free")
	for _, next := range []struct{ from, loser string }{
		{"10.0.0.1", "idler"}, // 10.0.0.2 held most
		{"10.0.0.3", "few"},   // two held as many: the longest idle of both
		{"10.0.0.3", "idle"},
		{"10.0.0.4", "busy 10.0.0.3"}, // an address that holds less gets in, also if no other is idle
	} {
		_, in := v.enter("busy "+next.from, next.from, busy)
		require.True(t, in)
		require.Equal(t, next.loser, v.left[len(v.left)-1], "for one from %s, after %q", next.from, v.left)
		require.Equal(t, 4, v.a.Stats().Open)
	}
	_, in := v.enter("late", "10.0.0.4", 9)
	require.False(t, in, "a request in flight is not given up for another one of the same address")
	page := v.a.Stats()
	page.TopOrigin = "" // four hold as many
	require.Equal(t, PortStats{Open: 4, Slots: 4, TopOriginOpen: 1, Displaced: 4, Refused: 1}, page)
}

func TestSlots_ManyAddressesDontPushOutAClientWithAFewConnections(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 4*fewSlotsDivisor, slog.New(slog.DiscardHandler))}
	for range 4 {
		v.enter("client", "10.0.0.1", busy)
	}
	for i := range 10 * fewSlotsDivisor {
		_, in := v.enter("untrusted", net.IPv4(10, 1, byte(i>>8), byte(i)).String(), int64(i))
		require.True(t, in)
	}
	require.NotContains(t, v.left, "client")
	require.True(t, slices.Contains(v.left, "untrusted"))
}

func TestSlots_OneMachineIsOneOrigin(t *testing.T) {
	a := NewSlots("test", 9, slog.New(slog.DiscardHandler))
	for _, ip := range []string{"2001:db8::1", "2001:db8::2:3", "2001:db8:0:1::1", "::1", "10.0.0.1", "::ffff:10.0.0.1"} {
		require.True(t, a.Acquire(&Slot{}, &net.TCPAddr{IP: net.ParseIP(ip)}, func() {}))
	}
	held := map[string]int{}
	for holder, n := range a.origins {
		held[originName(holder)] = n.slots
	}
	require.Equal(t, map[string]int{"2001:db8::/64": 2, "2001:db8:0:1::/64": 1, "::1": 1, "10.0.0.1": 2}, held)
}

func TestSlots_LeavingTwiceCountsOnce(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 1, slog.New(slog.DiscardHandler))}
	first, _ := v.enter("first", "10.0.0.1", 1)
	second, _ := v.enter("second", "10.0.0.1", 2)
	first.Release() // it was already evicted
	require.Equal(t, 1, v.a.Stats().Open)
	second.Release()
	require.Empty(t, v.a.origins)
}

func TestSlots_ProtectsATrustedOriginThatHoldsFewSlots(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 8, slog.New(slog.DiscardHandler))}
	v.a.Trusts = func(origin netip.Prefix) bool { return originName(origin) == "10.0.0.1" }
	v.enter("first", "10.0.0.1", 1)
	second, _ := v.enter("second", "10.0.0.1", 2)
	for i := range 20 {
		v.enter("untrusted", net.IPv4(10, 0, 1, byte(i)).String(), int64(10+i))
	}
	require.Equal(t, []string{"untrusted"}, slices.Compact(v.left), "though it holds most, and has been idle longest")
	require.True(t, second.Protected())
	v.left = nil
	v.enter("third", "10.0.0.1", 100)
	require.Equal(t, []string{"first"}, v.left, "beyond a quarter of the slots it is like any other")
}

// fill gives a user n busy connections, which are spread over the given number of addresses.
func fill(t *testing.T, a *Slots, user string, n, addresses int) {
	for i := range n {
		p := &Slot{}
		host := i % addresses
		require.True(t, a.AcquireAs(p, withRole(user), &net.TCPAddr{IP: net.IPv4(10, user[0], byte(host>>8), byte(host))}, func() {}))
		p.SetBusy()
	}
}

func TestSlots_AUserWithManyAddressesGivesUpBusySlots(t *testing.T) {
	a := NewSlots("test", DefaultConnections, slog.New(slog.DiscardHandler))
	fill(t, a, "greedy", DefaultConnections, DefaultConnections)
	fill(t, a, "alice", 1000, 1)
	require.Equal(t, 1000, len(a.users[userKey{name: "alice"}].open))
	require.False(t, a.AcquireAs(&Slot{}, withRole("greedy"), &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, func() {}))
}

func TestSlots_AHundredAddressesCannotKeepALargePort(t *testing.T) {
	a := NewSlots("test", DefaultConnections, slog.New(slog.DiscardHandler))
	fill(t, a, "all", DefaultConnections, 100)
	require.True(t, a.AcquireAs(&Slot{}, withRole("all"), &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, func() {}))
}

func TestSlots_BorrowsOnlyFreeSlots(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	for _, c := range []struct{ established, want int }{{0, 54}, {90, 14}, {100, 4}} {
		lender := NewSlots("test", 100, log)
		fill(t, lender, "alice", c.established, 1)
		v := &visitors{t: t, a: NewBorrowingSlots("test", 4, lender, log)}
		for range 200 {
			v.enter("", "10.0.0.1", 0)
		}
		require.Equal(t, c.want, v.a.Stats().Open)
	}
}

func withRole(name string) Caller {
	return Caller{Name: name, HasRole: func() bool { return true }}
}

func withoutRole(name string) Caller {
	return Caller{Name: name, HasRole: func() bool { return false }}
}

// connect opens n connections of caller from one address, and returns the number that were admitted.
func (v *visitors) connect(caller Caller, n int, idle int64) (admitted int) {
	for range n {
		p := &Slot{}
		if v.a.AcquireAs(p, caller, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, func() { v.left = append(v.left, caller.Name) }) {
			admitted++
		}
		p.idleSince.Store(idle)
	}
	return admitted
}

func TestSlots_AUserWithoutARoleNeverEvictsAUserWithOne(t *testing.T) {
	for _, state := range []int64{1, busy} {
		v := &visitors{t: t, a: NewSlots("test", 100, slog.New(slog.DiscardHandler))}
		v.connect(withRole("alice"), 90, state)
		v.connect(withoutRole("removed"), 100, 2)
		require.NotContains(t, v.left, "alice")
		require.Equal(t, 10, v.connect(withRole("alice"), 10, state))
		require.NotContains(t, v.left, "alice")
		require.Zero(t, v.connect(withoutRole("removed"), 1, 2))
		require.False(t, v.a.RefusedWithin(time.Hour), "the refusal does not affect readiness")
	}
}

// Limit: Connections to the etcd port that have yet to log in
func TestSlots_AClientCanLogInOnAFullPort(t *testing.T) {
	const capacity = 4 * fewSlotsDivisor
	pending := Caller{MayLogIn: true, HasRole: func() bool { return false }}
	full := func(state int64) *visitors {
		v := &visitors{t: t, a: NewSlots("test", capacity, slog.New(slog.DiscardHandler))}
		v.connect(withRole("alice"), capacity, state)
		return v
	}

	v := full(1)
	require.Equal(t, 4, v.connect(pending, 4, 2))
	v.connect(withRole("alice"), capacity, 3)
	require.NotContains(t, v.left, "", "the user that fills the port has displaced a login")
	v.left = nil
	v.connect(pending, capacity, 4)
	require.NotContains(t, v.left, "alice", "more than a few connections without a role hold slots")

	v = full(busy)
	require.Zero(t, v.connect(pending, 1, 2))
	require.False(t, v.a.RefusedWithin(time.Hour), "the refusal does not affect readiness")

	// Unauthenticated clients fill the port with one connection from each of many addresses.
	v = &visitors{t: t, a: NewSlots("test", capacity, slog.New(slog.DiscardHandler))}
	v.connect(withRole("alice"), 10, busy)
	for i := range 2 * capacity {
		if i == 2*capacity-10 {
			require.Equal(t, 1, v.connect(pending, 1, int64(time.Since(processStart))))
		}
		require.True(t, v.a.AcquireAs(&Slot{}, pending, &net.TCPAddr{IP: net.IPv4(10, 1, byte(i>>8), byte(i))}, func() {}))
	}
	require.Empty(t, v.left, "the connections that alice has count against her next login")
}

func TestSlots_TheLossOfARoleCountsForOpenConnections(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", DefaultConnections, slog.New(slog.DiscardHandler))}
	hasRole := true
	v.connect(Caller{Name: "removed", HasRole: func() bool { return hasRole }}, 3, busy)
	v.connect(withRole("alice"), DefaultConnections-3, 1)
	hasRole = false
	v.connect(withRole("alice"), 4, 1)
	require.Equal(t, []string{"removed", "removed", "removed", "alice"}, v.left, "a sample of the connections would miss so few")
}

func TestSlots_AUserLosesItsIdleConnectionsBeforeItDisplacesBusyOnes(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 100, slog.New(slog.DiscardHandler))}
	v.connect(withRole("alice"), 90, busy)
	require.Equal(t, 100, v.connect(withRole("bob"), 100, 1))
	require.NotContains(t, v.left, "alice")
	v.left = nil
	require.Equal(t, 11, v.connect(withRole("bob"), 11, busy))
	require.Equal(t, append(slices.Repeat([]string{"bob"}, 10), "alice"), v.left, "busy connections still get their share")
}

func TestSlots_LogsTheStateAndTheUsersOfAnEviction(t *testing.T) {
	var log strings.Builder
	v := &visitors{t: t, a: NewSlots("test", 2, slog.New(slog.NewTextHandler(&log, nil)))}
	v.connect(withRole("alice"), 2, busy)
	v.connect(withRole("bob"), 1, 1)
	require.Contains(t, log.String(), `evicting a busy connection" port=test evicted_user=alice evicted_has_role=true new_user=bob`)
	v.connect(withRole("carol"), 1, 1)
	require.Contains(t, log.String(), `evicting an idle connection" port=test evicted_user=bob evicted_has_role=true new_user=carol`)
	v.connect(withoutRole("removed"), 1, 1)
	require.Contains(t, log.String(), `refusing a new connection of a user without a role" port=test user=removed`)
}

func TestSlots_AUserThatFillsThePortLeavesOthersASmallIdlePool(t *testing.T) {
	v := &visitors{t: t, a: NewSlots("test", 2000, slog.New(slog.DiscardHandler))}
	v.connect(withRole("alice"), 2000, busy)
	v.connect(withRole("bob"), maxFewSlots, 1)
	require.NotContains(t, v.left, "bob")
}
