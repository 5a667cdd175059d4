package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The options of every preset can be printed and parsed again, and a run with its faults passes.
func TestPresets_RoundTripAndPass(t *testing.T) {
	for k, th := range slices.Concat(config.Presets, config.ExtraPresets, config.SingleNodePresets, config.FocusedPresets) {
		t.Run(th.Name, func(t *testing.T) {
			o := config.Swarm(uint64(k + 1))
			th.Apply(&o, choice.NamedStream(uint64(k), "theme"))
			back, err := config.ParseOptions(config.FaultFree(), o.String())
			require.NoError(t, err)
			require.Equal(t, o, back)
			o.Leases, o.Ops = 4, 20
			r := New(uint64(k+1), o, choice.NewRandom(uint64(k+1))).Run()
			require.Nil(t, r.Failure)
			require.NotZero(t, o.Faults)
		})
	}
}

// Every preset is drawn by some seeds, but not by all.
func TestPresets_AreDrawn(t *testing.T) {
	drawn, without := map[string]bool{}, 0
	for seed := range uint64(400) {
		if name := config.PresetOf(seed); name != "" {
			drawn[name] = true
		} else {
			without++
		}
	}
	require.Len(t, drawn, len(config.Presets)+len(config.ExtraPresets)+len(config.SingleNodePresets))
	require.Greater(t, without, 160)
}

// Each regular seed has one focused run of each kind, and focused runs have none.
func TestFocusedRunsComeWithEachSeed(t *testing.T) {
	all := config.WithFocused(7)
	require.EqualValues(t, 7, all[0])
	require.Len(t, all[1:], len(config.FocusedPresets))
	for k, seed := range all[1:] {
		require.True(t, config.IsFocused(seed))
		require.Equal(t, config.FocusedPresets[k].Name, config.PresetOf(seed))
		require.Equal(t, []uint64{seed}, config.WithFocused(seed))
		o := config.Swarm(seed)
		if config.PresetOf(seed) == "bare space" {
			// Its lease must span several checks of the free space, so it has few but long periods.
			require.LessOrEqual(t, o.Leases, 10)
		} else {
			require.LessOrEqual(t, time.Duration(o.Leases)*o.Lease, 10*time.Second)
		}
	}
	require.False(t, config.IsFocused(7))
}

// Every preset runs in every shard of a sweep, but the expensive and the quiet ones run less often.
func TestSweepsRunEveryFocusedPreset(t *testing.T) {
	runs := map[string]int{}
	for seed := uint64(8); seed <= 8*400; seed += 8 {
		all := config.RunsOf(seed, false)
		require.Equal(t, seed, all[0])
		for _, focused := range all[1:] {
			runs[config.PresetOf(focused)]++
			require.Equal(t, []uint64{focused}, config.RunsOf(focused, false))
		}
	}
	require.Len(t, runs, len(config.FocusedPresets))
	require.Equal(t, 400, runs["bare disks"])
	require.InDelta(t, 100, runs["bare owners"], 30)
	require.InDelta(t, 100, runs["bare locks"], 30)
}
