//go:build e2e

package dropin

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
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

// holdVariable holds the cluster at the protocol version of the previous release.
var holdVariable = fmt.Sprint("ARAKOON_OPTION_MAX_PROTOCOL_VERSION=", harness.PreviousVersion)

func setHold(held bool, members ...*member) {
	for _, m := range members {
		m.env = slices.DeleteFunc(m.env, func(v string) bool { return v == holdVariable })
		if held {
			m.env = append(m.env, holdVariable)
		}
	}
}

// roll restarts one member after the other with a binary, while the writers of the ledger make progress.
func (s *site) roll(binary string) {
	s.t.Helper()
	for _, m := range s.members {
		signalAndWait(syscall.SIGTERM, m)
		launchAs(binary, m)
		m.waitReady()
		s.waitVotes()
		s.ledger.waitForUpdates(s.t, 100)
	}
}

// waitVotes waits until all members vote. Unlike waitVoters, it also accepts a status with notices.
func (s *site) waitVotes() {
	s.t.Helper()
	s.members[0].waitOutput("Any one voter can fail", "status")
}

func (s *site) waitVersion(version byte) {
	s.t.Helper()
	s.members[0].waitOutput(fmt.Sprintf(`"cluster_version":%d`, version), "status", "-o", "json")
}

func TestAHeldUpgradeCanBeUndoneAndLosesNoWrite(t *testing.T) {
	t.Parallel()
	previous := harness.NamedEtcd(t, harness.BinaryAt(t, harness.PreviousRelease))
	current := harness.NamedEtcd(t, harness.Binary(t))
	for name, create := range map[string]func(*site){
		"cluster of the previous release": func(s *site) { launchAs(previous, s.members...) },
		"new cluster":                     func(s *site) { launchAs(current, s.members...) },
		"converted cluster": func(s *site) {
			s.startEtcd()
			s.write()
			s.stop()
			launchAs(current, s.members...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, etcdcluster.Current, 3, "http")
			setHold(true, s.members...)
			create(s)
			s.waitVotes()
			stopWriters := s.ledger.startWriters(t, s.conns)

			s.roll(current)
			s.members[1].loseDisk()
			start(s.members[1])
			s.waitVotes()
			s.waitVersion(harness.PreviousVersion)
			require.Contains(t, s.members[0].arakoon("status"), "m0, m1 and m2 report: the protocol version is held")
			s.roll(previous)

			// One member is enough to hold the version.
			setHold(false, s.members[:2]...)
			s.roll(current)
			s.roll(current)
			s.waitVersion(harness.PreviousVersion)
			setHold(false, s.members...)
			s.roll(current)
			s.waitVersion(core.Version)

			// The option comes too late now, and must not stop any member.
			setHold(true, s.members...)
			s.roll(current)
			s.members[0].waitLog("has no effect, because the cluster already uses version")
			require.Contains(t, s.members[0].arakoon("status"), "has no effect")
			stopWriters()
			s.requireKept()
			t.Logf("%d updates acknowledged", s.ledger.updates)
		})
	}
}
