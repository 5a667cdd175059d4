package settings

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

func TestSettings(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, threeEditors(Edit))
}

func TestWrong_TakesNoErrorForSuccess(t *testing.T) {
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, threeEditors(editUnchecked))
	assert.Contains(t, report, "values after 15 edits")
}

type editFunc func(context.Context, *client.Client, func(map[string]string)) error

// threeEditors returns a program in which three editors add five values each, while two readers
// watch the settings.
func threeEditors(edit editFunc) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		followers := []*atomic.Pointer[Settings]{follow(t, c), follow(t, c)}
		var editors sync.WaitGroup
		for name := range 3 {
			store := c.Client()
			editors.Go(func() {
				for n := range 5 {
					time.Sleep(time.Duration(1000+130*name) * time.Millisecond)
					assert.NoError(t, edit(t.Context(), store, func(values map[string]string) { values[fmt.Sprint(name, n)] = "on" }))
				}
			})
		}
		editors.Wait()
		c.Heal()
		time.Sleep(10 * time.Second)
		for _, f := range followers {
			if n := len(f.Load().Values); n != 15 {
				t.Errorf("a program has %d values after 15 edits", n)
			}
		}
	}
}

// follow starts a reader and returns a pointer to the latest settings that it has received.
func follow(t *testing.T, c *simtest.Cluster) *atomic.Pointer[Settings] {
	var current atomic.Pointer[Settings]
	current.Store(&Settings{})
	store := c.Client()
	go func() {
		err := Follow(t.Context(), store, func(s Settings) {
			assert.GreaterOrEqual(t, s.Version, current.Swap(&s).Version, "the settings have gone back")
		})
		assert.ErrorIs(t, err, context.Canceled)
	}()
	return &current
}

// editUnchecked is a buggy editor that treats a nil error from TestAndSet as success. When the
// comparison fails, TestAndSet returns the current value and no error.
func editUnchecked(ctx context.Context, c *client.Client, change func(map[string]string)) error {
	for ; ; time.Sleep(20 * time.Millisecond) {
		read, edited, err := prepare(ctx, c, change)
		if err != nil {
			return err
		}
		if _, err := c.TestAndSet(ctx, key, read, edited); err == nil {
			return nil
		}
	}
}
