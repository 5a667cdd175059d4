package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Every preset makes options that can be printed and read back, and a run of its faults
// that is green.
func TestThemes_AreRunsLikeAnyOther(t *testing.T) {
	for k, th := range slices.Concat(config.Themes, config.LaterThemes, config.LoneThemes, config.BareThemes) {
		t.Run(th.Name, func(t *testing.T) {
			o := config.Swarm(uint64(k + 1))
			th.Shape(&o, choice.NamedStream(uint64(k), "theme"))
			back, err := config.ParseOptions(config.Calm(), o.String())
			require.NoError(t, err)
			require.Equal(t, o, back)
			o.Leases, o.Ops = 4, 20
			r := New(uint64(k+1), o, choice.NewRandom(uint64(k+1))).Run()
			require.Nil(t, r.Failure)
			require.NotZero(t, o.Faults)
		})
	}
}

// Every preset is drawn, and not by every seed.
func TestThemes_AreDrawn(t *testing.T) {
	drawn, without := map[string]bool{}, 0
	for seed := range uint64(400) {
		if name := config.ThemeOf(seed); name != "" {
			drawn[name] = true
		} else {
			without++
		}
	}
	require.Len(t, drawn, len(config.Themes)+len(config.LaterThemes)+len(config.LoneThemes))
	require.Greater(t, without, 160)
}

// A seed's run has a bare one of each kind beside it, and they have none.
func TestBareRunsComeWithEachSeed(t *testing.T) {
	all := config.WithBare(7)
	require.EqualValues(t, 7, all[0])
	require.Len(t, all[1:], len(config.BareThemes))
	for k, seed := range all[1:] {
		require.True(t, config.Bare(seed))
		require.Equal(t, config.BareThemes[k].Name, config.ThemeOf(seed))
		require.Equal(t, []uint64{seed}, config.WithBare(seed))
		o := config.Swarm(seed)
		require.LessOrEqual(t, time.Duration(o.Leases)*o.Lease, 10*time.Second)
	}
	require.False(t, config.Bare(7))
}
