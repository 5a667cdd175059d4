package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOptionsTextRoundTrips(t *testing.T) {
	for seed := range uint64(300) {
		o := Swarm(seed)
		got, err := ParseOptions(FaultFree(), o.String())
		require.NoError(t, err, "seed %d: %s", seed, o)
		require.Equal(t, o, got, "seed %d", seed)
	}
}

func TestOptionErrors(t *testing.T) {
	for text, want := range map[string]string{
		"nodes=0":       "from 1 to 7",
		"nodes=x":       "from 1 to 7",
		"lose=1000001":  "from 0 to 1000000",
		"delay=light":   "local, lan, wan, late",
		"faults=a+b":    `"a" is not one of crash+power`,
		"lease=1":       "100ms to 1h",
		"fifo=perhaps":  "true or false",
		"speed=1":       `unknown option "speed": all options are listed in docs/reference/simulator-options.md`,
		"crash=1":       `unknown option "crash" (did you mean job-crash or open-crash?)`,
		"nodes=3, x=y":  `unknown option "x": `,
		"rate=-5":       "from 0",
		"faults=crash+": `"" is not one of`,
	} {
		_, err := ParseOptions(FaultFree(), text)
		require.ErrorContains(t, err, want, text)
	}
	o, err := ParseOptions(FaultFree(), " nodes=5 , faults=none,")
	require.NoError(t, err)
	require.Equal(t, 5, o.Nodes)
	require.Zero(t, o.Faults)
}

func TestIncompatibleOptions(t *testing.T) {
	for text, want := range map[string]string{
		"rule=locality":         "needs a datacentre",
		"archive=10":            "archive requires wall-clocks=true",
		"clock-jump=1":          "clock-jump requires wall-clocks=true",
		"revision-keys=1":       "revision-keys requires revisions",
		"nodes=2,masters=n0+n4": "",
		"witnesses=n0+n1+n2":    "no node could ever be master",
		"uneven=true,lease=1h":  "lease period is 2h0m0s",
	} {
		o, err := ParseOptions(FaultFree(), text)
		require.NoError(t, err, text)
		if err = o.Validate(); want == "" {
			require.NoError(t, err, text)
		} else {
			require.ErrorContains(t, err, want, text)
		}
	}
	for seed := range uint64(500) {
		o := Swarm(seed)
		require.NoError(t, o.Validate())
	}
}

// Explicit options take precedence over the cluster configuration that a seed draws.
func TestExplicitOptionsOverrideThoseOfTheSeed(t *testing.T) {
	for _, text := range []string{"masters=n0", "learners=n1,nodes=3", "witnesses=n0,nodes=4", "rule=locality", "datacentres=0", "nodes=1"} {
		for seed := range uint64(300) {
			o, err := Swarm(seed).With(text)
			require.NoError(t, err, "%s seed %d", text, seed)
			require.NoError(t, o.Validate(), "%s seed %d", text, seed)
			again, err := ParseOptions(o, text)
			require.NoError(t, err)
			require.Equal(t, again, o)
		}
	}
	_, err := FaultFree().With("datacentres=0,rule=locality")
	require.ErrorContains(t, err, "needs a datacentre")
}

// The swarm reaches both ends of every option: a fault that no seed draws would
// never be tested.
func TestSwarmReachesEverything(t *testing.T) {
	var all FaultSet
	seen := map[string]map[string]bool{}
	var seeds []uint64
	for seed := range uint64(500) {
		if seed < 30 {
			seeds = append(seeds, WithFocused(seed)...)
		} else {
			seeds = append(seeds, seed)
		}
	}
	for _, seed := range seeds {
		o := Swarm(seed)
		all |= o.Faults
		for _, f := range Fields {
			if seen[f.Name] == nil {
				seen[f.Name] = map[string]bool{}
			}
			seen[f.Name][f.Print(&o)] = true
		}
		require.False(t, o.HasUndeclaredDrift(), "seed %d: clocks must stay within the declared drift", seed)
		require.False(t, o.MayReadStale(), "seed %d: stale reads must never be excused", seed)
	}
	require.Equal(t, FaultSet(1<<SlotFaults-1), all)
	for name, values := range seen {
		neverDrawn := name == "no-spec" || name == "observable"
		require.Equal(t, neverDrawn, len(values) == 1, "option %s has the values %v", name, values)
	}
}
