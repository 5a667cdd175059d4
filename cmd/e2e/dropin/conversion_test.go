//go:build e2e

package dropin

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// restartAdvice is part of the refusal for databases that may lack committed updates.
const restartAdvice = "start etcd once more"

func TestConversionAfterCleanStopsLosesNothing(t *testing.T) { convertAfterStops(t, syscall.SIGTERM) }

func TestConversionAfterKillsLosesNothingOrRefuses(t *testing.T) {
	convertAfterStops(t, syscall.SIGKILL)
}

// convertAfterStops stops etcd with a signal while clients write, and converts it. After a refusal, it follows the
// advice, and the second attempt must succeed.
func convertAfterStops(t *testing.T, signal syscall.Signal) {
	shapes := []struct {
		name            string
		members, rounds int
		serial          bool
	}{
		{name: "one", members: 1, rounds: 3},
		{name: "together", members: 3, rounds: 6},
		{name: "serial", members: 3, rounds: 6, serial: true},
	}
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		for _, shape := range shapes {
			var finished, refusals int
			for round := range harness.Size(shape.rounds, 1) {
				t.Run(fmt.Sprint(shape.name, round), func(t *testing.T) {
					s := newSite(t, release, shape.members, "https")
					s.stopUnderWrites(random, signal, shape.serial)
					if refusal := s.tryConversion(); refusal != "" {
						refusals++
						require.Contains(t, refusal, restartAdvice)
						s.startEtcd()
						s.stop()
						s.convert()
					}
					s.requireWritable()
					finished++
				})
			}
			t.Logf("etcd %s, %s: %d conversions, %d after a refusal", release.Name, shape.name, finished, refusals)
		}
	})
}

// stopUnderWrites runs etcd, and stops its members under writes, either at once or in a random order.
func (s *site) stopUnderWrites(random *rand.Rand, signal syscall.Signal, serial bool) {
	s.startEtcd()
	stopWriters := s.ledger.startWriters(s.t, s.conns)
	defer stopWriters()
	s.ledger.waitForUpdates(s.t, 50+random.IntN(200))
	if !serial {
		signalAndWait(signal, s.members...)
		return
	}
	for _, i := range random.Perm(len(s.members)) {
		signalAndWait(signal, s.members[i])
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	}
}

// Clients write throughout, so a second cluster or a repeated conversion would lose acknowledged updates.
func TestConversionSurvivesKillsAtRandomMoments(t *testing.T) {
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := newSite(t, etcdcluster.Current, size, "https")
			// The serial stop leaves different databases, so that the choice among them matters.
			s.stopUnderWrites(random, syscall.SIGTERM, true)
			for s.tryConversion() != "" {
				s.stopUnderWrites(random, syscall.SIGTERM, true)
			}
			s.kill()
			inEtcd := s.ledger
			kills := map[string]int{}
			for range harness.Size(5*size, 1) {
				for _, m := range s.members {
					etcdcluster.UndoConversion(t, m.dir, "")
				}
				s.ledger = inEtcd.clone()
				s.convertUnderKills(random, kills)
				s.kill()
			}
			t.Logf("kills by the state of the member: %v", kills)
		})
	}
}

// convertUnderKills counts its kills by conversionState.
func (s *site) convertUnderKills(random *rand.Rand, kills map[string]int) {
	before := s.digests("")
	stopWriters := s.ledger.startWriters(s.t, s.conns)
	s.launchArakoon(s.members...)
	for range 2 + 2*len(s.members) {
		victims := []*member{s.members[random.IntN(len(s.members))]}
		// Most steps take only milliseconds, so a change in the directory triggers the kill.
		victims[0].waitForNewFiles(time.Duration(random.IntN(1500)) * time.Millisecond)
		time.Sleep(time.Duration(random.ExpFloat64() * float64(5*time.Millisecond)))
		if random.IntN(4) == 0 {
			victims = s.members
		}
		for _, m := range s.members {
			require.NoError(s.t, m.process.Running())
		}
		signalAndWait(syscall.SIGKILL, victims...)
		for _, m := range victims {
			kills[m.conversionState()]++
		}
		s.launchArakoon(victims...)
	}
	for _, m := range s.members {
		m.waitReady()
	}
	s.ledger.waitForUpdates(s.t, 10)
	stopWriters()
	s.requireConverted(before)
}

// waitForNewFiles waits until the names in the data directory change, but no longer than limit.
func (m *member) waitForNewFiles(limit time.Duration) {
	names := func() string {
		entries, err := os.ReadDir(m.dir)
		require.NoError(m.t, err)
		return fmt.Sprint(entries)
	}
	before := names()
	for deadline := time.Now().Add(limit); time.Now().Before(deadline) && names() == before; {
		time.Sleep(time.Millisecond)
	}
}

// conversionState describes how far a stopped member has come.
func (m *member) conversionState() string {
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(m.dir, name))
		return err == nil
	}
	switch {
	case !exists("member.etcd"):
		return "offered"
	case !exists("CONVERSION"):
		return "converted"
	case strings.Contains(m.log(), "starting in the converted cluster"):
		return "joining"
	case strings.Contains(m.log(), "loading etcd's database"):
		return "loading"
	}
	return "disabled"
}
