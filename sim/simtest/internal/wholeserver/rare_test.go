package wholeserver

import (
	"encoding/binary"
	"flag"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// selectedSites is nil unless the flag -rare replaces the random subsets.
var selectedSites *config.RareSet

func init() {
	flag.Func("rare", "enable exactly these rare `sites`, joined by +, or none", func(text string) error {
		set, err := config.ParseRare(text, rare.SiteEnd)
		selectedSites = &set
		return err
	})
}

// rareSites enables a random subset of the sites of package rare in each seed. The seeds of a test run one
// after the other.
type rareSites struct {
	world   atomic.Pointer[world] // of the latest seed
	current atomic.Uint64         // sites of the latest seed
	// enabled and reached hold the sites of all seeds.
	enabled, reached atomic.Uint64
}

// enable gives a node its hook. Rare paths are taken only during the faults, because some of them
// interrupt the service.
func (r *rareSites) enable(cfg *server.Config) {
	var random [8]byte
	cfg.Environment.Rand(random[:])
	seed := binary.LittleEndian.Uint64(random[:])
	set := config.DrawRare(seed, rare.SiteEnd)
	if selectedSites != nil {
		set = *selectedSites
	}
	r.current.Store(uint64(set))
	r.enabled.Or(uint64(set))
	cfg.Environment.Rare = set.Hook(seed, cfg.Name, func(site rare.Site) bool {
		if w := r.world.Load(); rare.Sites[site].IsPath() && (w == nil || !w.faulty.Load()) {
			return false
		}
		r.reached.Or(1 << site)
		return true
	})
}

// begin logs the sites of a seed, so that they appear in the report of its failure.
func (r *rareSites) begin(w *world) {
	r.world.Store(w)
	w.t.Logf("rare sites: %s", config.RareSet(r.current.Load()))
}

// report logs the sites of the ports that were enabled but never reached. The command arakoon-sim covers the
// other sites.
func (r *rareSites) report(t *testing.T) {
	missed := r.enabled.Load() &^ r.reached.Load() >> rare.FirstOfPorts << rare.FirstOfPorts
	t.Logf("rare sites of the ports that were enabled but never reached: %s", config.RareSet(missed))
}

func TestRare_IsOnOnlyInThisPackage(t *testing.T) {
	own, _ := newTest(t)
	for _, c := range []struct {
		name      string
		configure func(*server.Config)
		on        bool
	}{
		{"default", nil, false},
		{"etcd port", etcdsim.EnablePort, false},
		{"whole server", own.Configure, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			simtest.Run(t, simtest.Config{Seeds: 1, Without: simtest.AllFaults, Configure: c.configure},
				func(t *testing.T, cluster *simtest.Cluster) {
					if hook := (*host.Cluster)(cluster).RareHook(); c.on {
						require.NotZero(t, hook)
					} else {
						require.Zero(t, hook)
					}
				})
		})
	}
}
