package server

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// sized is a disk that reports its size.
type sized struct {
	disk.Disk
	size uint64
}

func (s sized) Free() (uint64, error) { return s.size, nil }
func (s sized) Space() osdisk.Space   { return osdisk.Space{Free: s.size, Size: s.size} }

func TestSegment_FitsTheDisk(t *testing.T) {
	c := Config{Log: slog.New(slog.DiscardHandler)}
	config.SetDefaults(&c.Settings, &c.NodeSettings)
	for _, d := range []struct {
		disk disk.Disk
		want int64
	}{
		{simdisk.NewMem(0), 64 << 20}, // it reports no size
		{sized{size: 1 << 40}, 64 << 20},
		{sized{size: 900 << 20}, 900 << 20 / 16},
		{&splitDisk{log: sized{size: 512 << 20}}, 32 << 20},
		{sized{size: minDisk}, 4 << 20},
	} {
		got, err := c.segmentSize(d.disk)
		require.NoError(t, err)
		require.Equal(t, d.want, got)
	}
}

// Limit: Disk size
func TestSegment_ADiskThatIsTooSmallIsRefused(t *testing.T) {
	_, err := (&Config{Settings: config.Settings{TLogMaxSize: 64 << 20}}).segmentSize(sized{size: minDisk - 1})
	require.ErrorIs(t, err, disk.ErrFull)
	require.ErrorContains(t, err, "the log disk has 63 MiB, but a node needs at least 64 MiB")
}
