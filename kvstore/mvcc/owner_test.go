package mvcc_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Limit: etcd leases of one user
func TestOwner_CannotTakeTheLeasesOfOthers(t *testing.T) {
	m := &memory{}
	grant := Encode(Grant{})
	takeAll := func(owner string) (granted int) {
		for {
			if refusal := ExecuteAs(m, owner, grant).Refusal; refusal != 0 {
				require.Equal(t, ErrLeaseShareUsed, refusal)
				return granted
			}
			granted++
		}
	}
	first := ExecuteAs(m, "hog", grant).Leases[0]
	require.Equal(t, 106_496, 1+takeAll("hog"))
	m.must(t, Expire{Leases: []LeaseRef{first.Ref()}})
	require.Equal(t, 1, takeAll("hog"), "a lease that has ended no longer counts")
	require.Equal(t, 106_496/2, takeAll("second"))
	for i := range 100 {
		require.GreaterOrEqual(t, takeAll(fmt.Sprint("user ", i)), GuaranteedLeases)
	}
	require.Less(t, m.counters(t).Leases, int64(MaxLeases-ReservedLeases+100*GuaranteedLeases))
}
