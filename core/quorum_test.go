package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuorum_Majority(t *testing.T) {
	for voters, needs := range map[SeatSet]int{0b1: 1, 0b11: 2, 0b111: 2, 0b1111: 3, 0b11111: 3} {
		q := Majority(voters)
		for votes := SeatSet(0); votes < 64; votes++ {
			require.Equal(t, (votes&voters).Len() >= needs, q.Met(votes), "%v of %v", votes, voters)
		}
	}
}

func TestQuorum_LocalityRequiresEveryZone(t *testing.T) {
	q := Locality(0b1111, []SeatSet{0b0011, 0b1100})
	require.False(t, q.Met(0b0011))
	require.True(t, q.Met(0b0111))
	require.False(t, Locality(0b111, []SeatSet{0b011, 0b100}).Met(0b011))
}

func TestCheckIntersect(t *testing.T) {
	three := Majority(0b111)
	require.NoError(t, CheckIntersect(three, three))
	require.NoError(t, CheckIntersect(three, Locality(0b111, []SeatSet{0b011, 0b100})))
	require.NoError(t, CheckIntersect(Majority(0b11), Majority(0b11)))
	// An election quorum of one voter in five need not intersect a majority.
	require.ErrorContains(t, CheckIntersect(Majority(0b1), Majority(0b11110)), "do not intersect")
	require.ErrorContains(t, CheckIntersect(Locality(0b111, []SeatSet{0}), three), "no set of voters")
	require.Error(t, CheckIntersect(Majority(1<<20-1), three))
}

// This test covers every layout of up to five voters over datacentres, with every waiver. A
// locality quorum must intersect every majority and match its definition, and a waiver may only add
// quorums.
func TestQuorum_EveryLayoutOfDatacentresIntersectsElections(t *testing.T) {
	maxSize, want := 5, 1+4+27+256+3125
	if testing.Short() {
		maxSize, want = 4, 1+4+27+256
	}
	layouts := 0
	for size := 1; size <= maxSize; size++ {
		zoneOf := make([]int, size)
		for {
			checkLayout(t, zoneOf)
			layouts++
			k := 0
			for k < size && zoneOf[k] == size-1 {
				zoneOf[k] = 0
				k++
			}
			if k == size {
				break
			}
			zoneOf[k]++
		}
	}
	require.Equal(t, want, layouts)
}

func checkLayout(t *testing.T, zoneOf []int) {
	g := Genesis{Rule: RuleLocality}
	var voters SeatSet
	for k, zone := range zoneOf {
		g.Voters = append(g.Voters, Voter{Name: string(rune('0' + k)), Seat: Seat(k), Datacentre: string(rune('a' + zone))})
		voters = voters.With(Seat(k))
	}
	names := g.Datacentres()
	elect, m, seatOf := Majority(voters), g.Membership(), func(name string) Seat { return Seat(name[0] - '0') }
	full := m.updateQuorum(g.Rule, nil, seatOf)
	for waived := range 1 << len(names) {
		out := func(dc string) bool {
			for k, name := range names {
				if name == dc {
					return waived&(1<<k) != 0
				}
			}
			panic(dc)
		}
		q := m.updateQuorum(g.Rule, slices.DeleteFunc(slices.Clone(names), func(dc string) bool { return !out(dc) }), seatOf)
		if err := CheckIntersect(elect, q); err != nil {
			t.Fatalf("%v waived %b: %v", zoneOf, waived, err)
		}
		for votes := SeatSet(0); votes <= voters; votes++ {
			want := 2*votes.Len() > len(zoneOf)
			for _, dc := range names {
				there := false
				for k, v := range g.Voters {
					there = there || v.Datacentre == dc && votes.Has(Seat(k))
				}
				want = want && (there || out(dc))
			}
			if q.Met(votes) != want {
				t.Fatalf("%v waived %b: votes %v: %v", zoneOf, waived, votes, q.Met(votes))
			}
			if full.Met(votes) && !q.Met(votes) {
				t.Fatalf("%v: waiving %b takes the quorum %v away", zoneOf, waived, votes)
			}
		}
	}
}

// Locality returns a Quorum that requires a majority of the voters, including at least one voter
// from every zone.
func Locality(voters SeatSet, zones []SeatSet) Quorum { return Quorum{voters: voters, zones: zones} }
