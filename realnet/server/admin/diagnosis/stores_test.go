package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func disputes(i int, dissenters ...string) event {
	return health(i, func(h *clusterinfo.Health) {
		h.Diverged = true
		h.Dissenters = dissenters
	})
}

func TestDifferingStores_AreGroupedAndCopiesAreNamed(t *testing.T) {
	c := healthy(3)
	for _, e := range []event{resign, disputes(0, "c"), disputes(1, "c"), disputes(2, "a")} {
		e(c)
	}
	c.Nodes[1].Health().UnverifiedCopy = true
	findings := c.Findings()
	require.Contains(t, findings[0].Next, "keeps the logs and all acknowledged updates")
	require.Equal(t, "The stores of a and b agree as far as they have been compared, and differ from the data of c. "+
		"b holds an unconfirmed copy of another store, which is no evidence that the data is correct. "+
		"Next: to keep this data, stop c, move only its store file (*.db) to a safe place, and then start c again",
		findings[1].String())
	require.Equal(t, "The store of c differs from the data of a. Next: to keep this data, stop a and b, "+
		"move only their store files (*.db) to a safe place, and then start a and b again", findings[2].String())

	down(2)(c)
	require.Contains(t, c.Findings()[1].Next, "first start c, which may hold the only correct data")
}

func TestDifferingStores_OfferNoChoiceWhileAMasterServes(t *testing.T) {
	c := healthy(3)
	disputes(2, "a")(c)
	for _, f := range c.Findings() {
		require.NotContains(t, f.Next, "to keep this data")
	}
}
