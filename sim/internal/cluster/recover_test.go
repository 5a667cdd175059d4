package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestOnlyAnOlderMessageUnderAnotherIDComesFromAFormerMember(t *testing.T) {
	current := core.Member{Name: "n1", ID: 2, EtcdID: 20}
	members := &core.Membership{Instance: 10, Voters: []core.Member{current}}
	claims := func(heldID uint64, commit core.Instance) bool {
		return claimsFormerMember(&core.Envelope{From: 1, HeldID: heldID, Branch: core.Branch{Commit: commit}}, members)
	}
	require.True(t, claims(7, 9))
	require.False(t, claims(current.ListedID(), 9), "it is the current member")
	require.False(t, claims(7, 10), "it may know a newer membership")
	require.False(t, claims(0, 9), "it has never been recorded")
}
