package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// relocate restarts a host with a file that lists the given nodes at new addresses.
func (c *cluster) relocate(h *host, file string) {
	name := h.name()
	h.cfg.Seats = seatsOf(file)
	for seat := range h.cfg.Seats {
		s := &h.cfg.Seats[seat]
		s.Address = "new " + s.Name
		if s.Name == name {
			h.cfg.Self = Seat(seat)
		}
	}
	h.cfg.ProcessID++
	c.start(h)
}

func TestRelocation_LastsUntilAMajorityHasRecordedTheFile(t *testing.T) {
	for _, test := range []struct {
		members, file string
		majority      int
		want          []string
	}{
		{"a", "a", 1, []string{"new a"}},
		{"a b", "a b", 2, []string{"new a", "new b"}},
		{"a b c", "a b c", 2, []string{"new a", "new b", "new c"}},
		{"a b c", "a b", 2, []string{"new a", "new b", ""}},
	} {
		c := bootstrapped(t, test.members)
		c.run(testLease)
		for k := range c.hosts {
			c.crash(k)
		}
		for _, h := range c.hosts[:test.majority] {
			c.run(3 * testLease)
			c.relocate(h, test.file)
			require.True(t, c.hosts[0].node.Relocated())
			for _, p := range h.node.Peers() {
				require.True(t, p.FileOnly)
				require.Empty(t, p.Address)
			}
		}
		c.elect()
		c.run(testLease)
		for _, h := range c.hosts[:test.majority] {
			require.False(t, h.node.Relocated())
			var got []string
			for _, p := range h.node.Peers() {
				require.False(t, p.FileOnly)
				got = append(got, p.Address)
			}
			require.Equal(t, test.want, got)
		}
	}
}

func TestRelocation_NeedsARecordedAddressAndNoMatch(t *testing.T) {
	for _, test := range []struct {
		name          string
		file, log     [2]string
		wantRelocated bool
	}{
		{"nothing recorded", [2]string{"x", "y"}, [2]string{"", ""}, false},
		{"only this node has moved", [2]string{"x", "b"}, [2]string{"a", "b"}, false},
		{"the peer is behind a proxy", [2]string{"a", "y"}, [2]string{"a", "b"}, false},
		{"only the peer is recorded", [2]string{"", "y"}, [2]string{"", "b"}, true},
		{"this node listens on all interfaces", [2]string{"", ""}, [2]string{"a", "b"}, true},
	} {
		var n Node
		for k, name := range []string{"a", "b"} {
			n.members.configured = append(n.members.configured, SeatConfig{Name: name, Address: test.file[k]})
			n.members.Voters = append(n.members.Voters, Member{Name: name, Address: test.log[k]})
		}
		require.Equal(t, test.wantRelocated, n.Relocated(), test.name)
	}
}
