package server

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Limit: Disk space for `head.db`
func TestHead_IsSkippedWhenTheDiskLacksSpace(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) { c.HeadDir, c.TLogMaxSize = t.TempDir(), 1<<20 })
	tr.write(0, 10)
	s := tr.servers[0]
	for capacity, files := range map[int64]int{headSpareSegments << 20: 0, 2 * headSpareSegments << 20: 1} {
		s.headDisk = simdisk.NewMem(capacity)
		require.NoError(t, s.WriteHead(nil, func(float64) {}))
		names, err := s.headDisk.List(".")
		require.NoError(t, err)
		require.Len(t, names, files)
	}
	tr.stop(0)
	require.Contains(t, tr.logs.String(), "skipped writing the optional head.db because of insufficient disk space")
}

func TestHead_OfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	var heads []string
	var tr *trio
	for range 2 {
		tr = newTrio(t, 1, func(_ int, c *Config) { c.HeadDir = t.TempDir() })
		tr.awaitAddresses() // that entry names the cluster
		tr.write(0, 2)
		require.NoError(t, tr.servers[0].WriteHead(nil, func(float64) {}))
		tr.stop(0)
		heads = append(heads, tr.configs[0].HeadDir)
	}
	c, store := tr.configs[0], filepath.Join(tr.configs[0].Home, "n0.db")
	require.NoError(t, os.Remove(store))
	c.HeadDir = heads[0]
	_, err := Start(c)
	require.ErrorIs(t, err, kvstore.ErrForeign)
	require.NoFileExists(t, store)
	tr.start(0)
	tr.converged(2)
}

func TestHead_OfTheOCamlArakoonStartsNoEmptyNode(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	tr.stop(0)
	c := tr.configs[0]
	c.Home, c.HeadDir = t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(c.HeadDir, HeadFile), append([]byte("ToKyO CaBiNeT\n"), make([]byte, 64<<10)...), 0o600))
	_, err := Start(c)
	require.ErrorContains(t, err, "arakoon cluster import")
}

func TestHead_IsNotReplacedByANodeWithoutData(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 2, func(_ int, c *Config) { c.HeadDir = t.TempDir() })
	tr.write(0, 2)
	tr.converged(2)
	require.NoError(t, tr.servers[0].WriteHead(nil, func(float64) {}))
	tr.stop(0)
	tr.stop(1)
	good, err := os.ReadFile(filepath.Join(tr.configs[0].HeadDir, HeadFile))
	require.NoError(t, err)

	tr.configs[1].Home = t.TempDir()
	tr.start(1)
	head := filepath.Join(tr.configs[1].HeadDir, HeadFile)
	require.NoError(t, os.WriteFile(head, good, 0o600))
	require.NoError(t, tr.servers[1].WriteHead(nil, func(float64) {}))
	kept, err := os.ReadFile(head)
	require.NoError(t, err)
	require.True(t, bytes.Equal(good, kept))
}
