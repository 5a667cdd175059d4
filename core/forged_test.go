package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// forgeries returns memberships for instance i that alter the voters of m without a Change.
func forgeries(m Membership, i Instance) map[string]Membership {
	edited := func(edit func(voters []Member) []Member) Membership {
		forged := m
		forged.Instance = i
		forged.LastID = 9
		forged.Voters = edit(slices.Clone(m.Voters))
		return forged
	}
	return map[string]Membership{
		"a voter is missing":     edited(func(v []Member) []Member { return v[1:] }),
		"a voter is added":       edited(func(v []Member) []Member { return append(v, Member{Name: "n3", ID: 9}) }),
		"a voter has another ID": edited(func(v []Member) []Member { v[0].ID = 9; return v }),
		"a disk is replaced":     edited(func(v []Member) []Member { v[0].Incarnation = Incarnation{9}; return v }),
	}
}

// membersAt returns the initial membership as if an entry at instance i had recorded it.
func membersAt(i Instance) Membership {
	m := soloGenesis().Membership()
	m.Instance = i
	return m
}

// choose lets the master choose all its proposals.
func (s *solo) choose() {
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: s.n.acceptor.last()})
}

func TestMembership_ThatAltersTheVotersOrTheClusterIsVoid(t *testing.T) {
	before := Setting{Instance: 1, Members: membersAt(1)}
	forged := forgeries(before.Members, 2)
	foreign := membersAt(2)
	foreign.Cluster = Incarnation{9}
	forged["the cluster differs"] = foreign
	for name, m := range forged {
		after, err := before.with(2, MembersValue(1, m))
		require.NoError(t, err, name)
		require.Equal(t, before.Members, after.Members, name)
	}

	moved := membersAt(2)
	moved.Voters[0].Address = "elsewhere"
	slices.Reverse(moved.Voters)
	after, err := before.with(2, MembersValue(1, moved))
	require.NoError(t, err)
	require.Equal(t, moved, after.Members, "neither an address nor the order identifies a voter")
}

func TestMembership_WithARepeatedMemberIDIsMalformed(t *testing.T) {
	now := membersAt(1)
	now.Voters[1].ID = now.Voters[0].ID
	later := membersAt(1)
	later.Change = Change{From: 9, Added: Member{Name: "n3", ID: 1}}
	for _, m := range []Membership{now, later} {
		_, _, err := MembersValue(0, m).Members()
		require.Error(t, err, "%v", m)
	}
}

// A Setting does not know the initial voters, so it cannot ignore a first entry that alters them.
func TestBoundary_VotersThatChangeWithinAnEpochEndTheBallot(t *testing.T) {
	for name, m := range forgeries(membersAt(0), 1) {
		t.Run(name, func(t *testing.T) {
			s := newSolo(t, Restored{}).lead(Entry{1, Ballot{1, 2}, MembersValue(0, m)})
			s.choose()
			require.Equal(t, m, s.n.Membership())
			require.NotEqual(t, RoleMaster, s.n.Role())

			s = newSolo(t, Restored{})
			s.step(Installed{Through: 1, Setting: EncodeSetting(nil, Setting{Instance: 1, Members: m})})
			require.Equal(t, s.n.passiveRole(), s.n.Role())
		})
	}
}

// A forged change can give this node the member ID of the voter that it removes.
func TestTimeoutNow_InTheRecipientsOwnBallotIsRefused(t *testing.T) {
	m := membersAt(1)
	m.Change = Change{From: 2, Removed: "n2", Added: Member{Name: "n0", ID: 3, Incarnation: Incarnation{1}}}
	s := newSolo(t, Restored{})
	s.hear(1, &Entries{Commit: 1, Entries: []Entry{{1, b1, MembersValue(0, m)}}})
	hear := func(from Seat, msg Message) {
		env := s.from(from, msg)
		env.Epoch = 2
		s.step(Deliver{env})
	}
	b := sent[*PreVote](s.wait(10 * testLease).Send).B
	hear(1, &PreVoteGranted{B: b})
	s.synced()
	hear(1, &Promise{B: b, From: 2, Commit: 1})

	hear(2, &TimeoutNow{B: b, Commit: 2})
	require.Equal(t, RoleMaster, s.n.Role())
	require.Equal(t, Instance(1), s.n.Commit())
}
