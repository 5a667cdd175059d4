package simtest

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// setFlags sets the -simtest flags in a list such as "from=5 seeds=3" until the end of the test, and gives
// the others their defaults.
func setFlags(t *testing.T, list string) {
	flag.VisitAll(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "simtest.") {
			before := f.Value.String()
			t.Cleanup(func() { require.NoError(t, f.Value.Set(before)) })
			require.NoError(t, f.Value.Set(f.DefValue))
		}
	})
	for setting := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(setting, "=")
		require.NoError(t, flag.Lookup("simtest."+name).Value.Set(value))
	}
}

func TestFlagsSelectSeeds(t *testing.T) {
	for flags, want := range map[string][]uint64{
		"":                          {1, 2, 3},
		"seeds=2 from=100":          {100, 101},
		"seeds=7 shard=1/3":         {1, 4, 7},
		"seeds=7 shard=3/3 from=11": {13, 16},
		"for=5s":                    {1, 2, 3, 4, 5},
		"for=5s seeds=2":            {1, 2},
		"for=2s shard=2/8":          {2, 10},
		"seed=9 seeds=5 shard=2/2":  {9},
	} {
		synctest.Test(t, func(t *testing.T) {
			setFlags(t, flags)
			seeds, err := selectSeeds(3)
			require.NoError(t, err)
			var got []uint64
			for seed := range seeds {
				got = append(got, seed)
				time.Sleep(time.Second)
			}
			require.Equal(t, want, got, flags)
		})
	}
}

func TestRandomFirstSeedsDiffer(t *testing.T) {
	setFlags(t, "from=random")
	first, _ := selectSeeds(1)
	second, _ := selectSeeds(1)
	require.NotEqual(t, slices.Collect(first), slices.Collect(second))
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	for _, flags := range []string{"from=0", "from=x", "shard=0/2", "shard=3/2", "shard=2", "seeds=-1", "for=-1s",
		"faults=t1", "seed=1 faults=t1,x", "dir=pages"} {
		t.Run(flags, func(t *testing.T) {
			setFlags(t, flags)
			_, err := selectSeeds(3)
			require.ErrorContains(t, err, "-simtest.")
		})
	}
}

func TestShortRunsATenthOfTheSeedsExceptInFails(t *testing.T) {
	defer flag.Set("test.short", strconv.FormatBool(testing.Short()))
	require.NoError(t, flag.Set("test.short", "true"))
	cfg := Config{Seeds: 11, Nodes: 1, Without: AllFaults}

	runs := 0
	t.Run("Run", func(t *testing.T) {
		Run(t, cfg, func(*testing.T, *Cluster) { runs++ })
		assert.Equal(t, 2, runs)
	})
	t.Run("Fails", func(t *testing.T) {
		Fails(t, cfg, func(t *testing.T, c *Cluster) {
			if c.Seed() == 3 && testing.Short() {
				t.Fail()
			}
		})
	})
}
