package simtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

// This example checks that no acknowledged write is lost while random faults are injected.
// In your own code, the function that is passed to runTest is an ordinary test function.
func ExampleRun() {
	runTest(func(t *testing.T) {
		cfg := simtest.Config{Seeds: 3, Linearizable: true}
		simtest.Run(t, cfg, func(t *testing.T, c *simtest.Cluster) {
			store := c.Client()
			var acknowledged []string
			for i := range 10 {
				key := fmt.Sprint("key", i)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				if err := store.Set(ctx, key, []byte("value")); err == nil {
					acknowledged = append(acknowledged, key)
				}
				cancel()
				time.Sleep(time.Second) // virtual time, so this returns almost immediately
			}

			c.Heal()
			for _, key := range acknowledged {
				if _, err := store.Get(t.Context(), key); err != nil {
					t.Errorf("cannot read %s: %v", key, err)
				}
			}
		})
	})
	// Output: PASS
}

// This example checks after every update that two keys, which are always written in the same
// sequence, have the same value.
func ExampleCluster_Always() {
	runTest(func(t *testing.T) {
		simtest.Run(t, simtest.Config{Seeds: 3}, func(t *testing.T, c *simtest.Cluster) {
			c.Always(func(s simtest.State) error {
				left, _ := s.Get("left")
				right, _ := s.Get("right")
				if string(left) != string(right) {
					return fmt.Errorf("left is %q, but right is %q", left, right)
				}
				return nil
			})

			store := c.Client()
			for i := range 10 {
				value := fmt.Append(nil, i)
				// The invariant must hold whether or not the update succeeds.
				_ = store.Apply(t.Context(), client.NewSequence().Set("left", value).Set("right", value))
			}
		})
	})
	// Output: PASS
}

// This example disables random faults and tests a single failover.
func ExampleCluster_KillMaster() {
	runTest(func(t *testing.T) {
		cfg := simtest.Config{Seeds: 1, Without: simtest.AllFaults}
		simtest.Run(t, cfg, func(t *testing.T, c *simtest.Cluster) {
			store := c.Client()
			if err := store.Set(t.Context(), "colour", []byte("green")); err != nil {
				t.Fatal(err)
			}

			c.KillMaster()

			// The client waits for the new master and retries the read there.
			value, err := store.Get(t.Context(), "colour")
			if err != nil || string(value) != "green" {
				t.Errorf("Get returned %q, %v after the failover, want green", value, err)
			}
		})
	})
	// Output: PASS
}

// This example shows that an update can take effect even though the call returns an error.
func ExampleCluster_LoseNextResponse() {
	runTest(func(t *testing.T) {
		cfg := simtest.Config{Seeds: 1, Without: simtest.AllFaults}
		simtest.Run(t, cfg, func(t *testing.T, c *simtest.Cluster) {
			store := c.Client()

			c.LoseNextResponse(store)
			err := store.Set(t.Context(), "colour", []byte("green"))
			if !errors.Is(err, client.ErrOutcomeUnknown) {
				t.Fatalf("Set returned %v, want ErrOutcomeUnknown", err)
			}

			value, err := store.Get(t.Context(), "colour")
			if err != nil || string(value) != "green" {
				t.Errorf("Get returned %q, %v, want green", value, err)
			}
		})
	})
	// Output: PASS
}
