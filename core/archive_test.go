package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestArchiveID_IsKeptByASuccessorAndNotByAClone(t *testing.T) {
	id := Incarnation{9}
	setting := SettingAfter(nil, 3, ArchiveValue(id))
	old := &Genesis{ClusterID: "test", Cluster: Incarnation{1}, Voters: []Voter{{Name: "a", Member: 1, Incarnation: Incarnation{2}}}}
	for clone, want := range map[bool]Incarnation{false: id, true: {}} {
		r := Recovery{Genesis: old, Setting: setting, Through: 5, Start: 5, Cluster: Incarnation{3},
			Survivor: Member{Name: "a", Incarnation: Incarnation{4}}, Clone: clone}
		_, encoded, err := r.Found()
		require.NoError(t, err)
		s, err := DecodeSetting(encoded)
		require.NoError(t, err)
		require.Equal(t, want, s.Archive)
	}
}

func TestArchiveID_NeedsAWellFormedEntry(t *testing.T) {
	v := ArchiveValue(Incarnation{9})
	for _, malformed := range []Value{v[:len(v)-1], append(v, 0), ArchiveValue(Incarnation{})} {
		_, err := malformed.Updates()
		require.Error(t, err)
		require.Empty(t, SettingAfter(nil, 3, malformed))
	}
}

func TestAddressLogKeepers_FollowsAVoterBackToItsOwnDisk(t *testing.T) {
	c := bootstrapped(t, "a b c")
	master := c.elect()
	follower := c.followers()[0]
	addressed := func() (disks []Incarnation) {
		for _, env := range master.node.AddressLogKeepers(&LogHold{}) {
			disks = append(disks, env.ToInc)
		}
		return disks
	}
	restore := c.image(follower)
	c.newDisk(follower)
	c.run(testLease / 4)
	require.Contains(t, addressed(), follower.cfg.Incarnation, "the empty disk")

	restore()
	c.run(testLease / 4)
	require.Contains(t, addressed(), follower.cfg.Incarnation, "the original disk")
}
