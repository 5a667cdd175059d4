//go:build e2e

package dropin

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
)

func TestMembersThatLoseTheirDisksDuringAndAfterARollingUpgradeRejoin(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func([]*member){
		"static cluster": func(all []*member) { start(all...) },
		"grown cluster":  grow,
	} {
		t.Run(name, func(t *testing.T) {
			all := newMembers(t, 3, "http", "http")
			current := all[0].binary
			for _, m := range all {
				m.binary = harness.NamedEtcd(t, harness.BinaryAt(t, harness.PreviousRelease))
				m.set("ELECTION_TIMEOUT=2000") // gives the peers of the first member the longest time to call
			}
			create(all)
			all[0].etcdctl("put", "key", secret)
			all[0].waitVoters(3)
			ids := func() []string { return []string{all[0].idOf("m0"), all[0].idOf("m1"), all[0].idOf("m2")} }
			before := ids()
			upgrade := func(m *member) {
				m.process.Kill()
				m.binary = current
				m.requireRejoin(3)
			}
			replaceDisk := func(m *member) {
				m.loseDisk()
				m.requireRejoin(3)
			}

			// An upgraded member rejoins members of the previous release, and then the other way round.
			upgrade(all[0])
			replaceDisk(all[0])
			upgrade(all[1])
			all[0].moveMaster("m0")
			replaceDisk(all[2])

			upgrade(all[2])
			all[0].waitOutput(fmt.Sprintf(`"cluster_version":%d`, core.Version), "status", "-o", "json")
			all[0].loseDisk()
			elsewhere := newMachine(t, "m0")
			elsewhere.join(all[1:]...)
			elsewhere.launch()
			elsewhere.requireExitWithoutData(term.ExitConfig)
			all[0].requireRejoin(3)
			require.Equal(t, before, ids())
		})
	}
}
