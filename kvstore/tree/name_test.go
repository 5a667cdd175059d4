package tree

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// A process may crash at any operation while it creates the file. The state from which the next
// process continues must survive a power loss.
func TestOpen_MakesTheNameDurable(t *testing.T) {
	found := 0
	for op := 0; ; op++ {
		d := simdisk.NewMem(0)
		d.FailAfter(op)
		_, err := Create(d, file, metaAt(0), Options{})
		d.Crash()
		if err == nil {
			break
		}
		if _, err := Open(d, file, Options{}); errors.Is(err, disk.ErrNotExist) {
			continue
		}
		found++
		d.PowerLoss(simdisk.LoseAll)
		_, err = Open(d, file, Options{})
		require.NoError(t, err, "operation %d", op)
	}
	require.NotZero(t, found, "no operation leaves a file whose name isn't durable")
}
