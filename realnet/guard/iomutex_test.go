package guard

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestIOMutex_ExcludesWithoutStoppingVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m IOMutex
		var holders sync.WaitGroup
		began := time.Now()
		for range 3 {
			holders.Go(func() {
				m.Lock()
				defer m.Unlock()
				time.Sleep(time.Second)
			})
		}
		holders.Wait()
		require.Equal(t, 3*time.Second, time.Since(began))
	})
}
