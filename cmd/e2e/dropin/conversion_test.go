//go:build e2e

package dropin

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// restartAdvice is part of the refusal for databases that may lack committed updates.
const restartAdvice = "once more on all members"

func TestConversionAfterCleanStopsLosesNothing(t *testing.T) { convertAfterStops(t, syscall.SIGTERM) }

func TestConversionAfterKillsLosesNothingOrRefuses(t *testing.T) {
	convertAfterStops(t, syscall.SIGKILL)
}

// convertAfterStops stops etcd with a signal while clients write, and converts it.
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
					if s.convertWithAdvice() {
						refusals++
					}
					s.requireWritable()
					finished++
				})
			}
			t.Logf("etcd %s, %s: %d conversions, %d after a refusal", release.Name, shape.name, finished, refusals)
		}
	})
}

// convertWithAdvice follows the advice of a refusal, after which the second attempt must succeed.
func (s *site) convertWithAdvice() (refused bool) {
	s.t.Helper()
	refusal := s.tryConversion()
	if refusal == "" {
		return false
	}
	require.Contains(s.t, refusal, restartAdvice)
	s.startEtcd()
	s.stop()
	s.convert()
	return true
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
			s.convertWithAdvice()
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

// conversionStates lists the states of a member in their order. Only the founder passes through "loading".
var conversionStates = []string{"offered", "marked", "disabled", "loading", "joining", "converted"}

// conversionState returns an element of conversionStates.
func (m *member) conversionState() string {
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(m.dir, name))
		return err == nil
	}
	renamed, marked := exists("member.etcd"), exists("CONVERSION")
	switch log := m.log(); {
	case !renamed && !marked:
		return "offered"
	case !renamed:
		return "marked"
	case !marked:
		return "converted"
	case strings.Contains(log, "starting in the converted cluster"):
		return "joining"
	case strings.Contains(log, "loading etcd's database"):
		return "loading"
	}
	return "disabled"
}

// waitForState returns the first member that reaches or passes the state with the given index.
func (s *site) waitForState(random *rand.Rand, state int) *member {
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Millisecond) {
		m := s.members[random.IntN(len(s.members))]
		require.NoError(s.t, m.process.Running())
		if slices.Index(conversionStates, m.conversionState()) >= state {
			return m
		}
		require.True(s.t, time.Now().Before(deadline), "no member is %s", conversionStates[state])
	}
}

// convertUnderKills kills one or all members shortly after each step, because a delay from the start would miss the
// steps that take only milliseconds. It counts the kills by conversionState.
func (s *site) convertUnderKills(random *rand.Rand, kills map[string]int) {
	before := s.digests("")
	stopWriters := s.ledger.startWriters(s.t, s.conns)
	s.launchArakoon(s.members...)
	time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	for state := range conversionStates {
		victims := []*member{s.waitForState(random, state)}
		time.Sleep(time.Duration(random.IntN(1<<random.IntN(18))) * time.Microsecond)
		switch random.IntN(4) {
		case 0:
			victims = s.members
		case 1:
			victims[0] = s.members[random.IntN(len(s.members))]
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
