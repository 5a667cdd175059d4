package tlog

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// The workload that the other tests interrupt must be correct when it runs to completion.
func TestWorkloadWithMaintenance(t *testing.T) {
	w := newWorld(simdisk.NewMem(0), maintenanceOptions())
	require.NoError(t, w.runWorkload())
	for kind := MaintenanceRemove; kind <= MaintenanceCompress; kind++ {
		require.NotZero(t, w.did[kind], "%v", kind)
	}
	require.NoError(t, w.l.Close())
}

// TestPowerLossDuringMaintenance cuts the power, and kills the process, at every operation of a
// workload with compression, collapse, snapshots, a reserve and preallocated segments. For a sample
// of the resulting disks, it does the same during recovery.
func TestPowerLossDuringMaintenance(t *testing.T) {
	run := func(d *simdisk.Mem) error { return newWorld(d, maintenanceOptions()).runWorkload() }
	total, err := boundaries(simdisk.NewMem(0), run)
	require.NoError(t, err)
	images, again := 0, 0
	stride := 1
	if testing.Short() {
		stride = 5
	}
	for n := 0; n < total; n += stride {
		d := simdisk.NewMem(0)
		d.FailAfter(n)
		w := newWorld(d, maintenanceOptions())
		require.ErrorIs(t, w.runWorkload(), disk.ErrCrashed)
		here := 0
		for label, image := range d.Images(4, false) {
			if n%8 == 0 && here%20 == 7 {
				again += w.checkRecovery(t, image, fmt.Sprintf("operation %d, image %s", n, label))
			}
			here++
			require.NoError(t, w.check(image), "operation %d, image %s", n, label)
		}
		images += here
		d.Crash()
		require.NoError(t, w.check(d), "operation %d, process crash", n)
	}
	t.Logf("boundaries=%d images=%d images_in_recovery=%d lost=0", total, images, again)
}

// checkRecovery cuts the power at every operation of one recovery and the maintenance
// after it.
func (w *world) checkRecovery(t *testing.T, d *simdisk.Mem, where string) int {
	t.Helper()
	total, err := boundaries(d, w.check)
	require.NoError(t, err, where)
	images := 0
	for n := range total {
		c := d.Clone()
		c.FailAfter(n)
		require.ErrorIs(t, w.check(c), disk.ErrCrashed, where)
		v := *w
		v.allowed = max(v.allowed, v.checkpoint+1) // the maintenance may have removed that much
		for label, image := range c.Images(2, false) {
			images++
			require.NoError(t, v.check(image), "%s, operation %d of the recovery, image %s", where, n, label)
		}
		c.Crash()
		require.NoError(t, v.check(c), "%s, operation %d of the recovery, process crash", where, n)
	}
	return images
}

// TestPowerLossTearsMaintenanceWrites draws a random outcome for every pending operation.
func TestPowerLossTearsMaintenanceWrites(t *testing.T) {
	run := func(d *simdisk.Mem) error { return newWorld(d, maintenanceOptions()).runWorkload() }
	total, err := boundaries(simdisk.NewMem(0), run)
	require.NoError(t, err)
	stride, seeds := 1, uint64(4)
	if testing.Short() {
		stride, seeds = 3, 2
	}
	for n := 0; n < total; n += stride {
		d := simdisk.NewMem(0)
		d.FailAfter(n)
		w := newWorld(d, maintenanceOptions())
		require.ErrorIs(t, w.runWorkload(), disk.ErrCrashed)
		for seed := range seeds {
			rng := rand.New(rand.NewPCG(seed, uint64(n)))
			image := d.Clone()
			image.PowerLoss(func(simdisk.Op) simdisk.Fate {
				kind := simdisk.FateKind(rng.IntN(int(simdisk.GarbledSector) + 1))
				return simdisk.Fate{Kind: kind, Cut: rng.IntN(disk.SectorSize), Seed: rng.Uint64()}
			})
			require.NoError(t, w.check(image), "operation %d, seed %d", n, seed)
		}
	}
}
