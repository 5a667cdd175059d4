package kvstore_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// This example applies two log entries to an in-memory store. A view is not affected by later entries.
func Example() {
	store := kvstore.New(kvstore.Options{})
	defer store.Close()

	// In a node, package replica applies the chosen values in log order.
	var state core.LogState
	apply := func(i core.Instance, update command.Update) {
		transition := state.Next(i, core.EncodeBatch([][]byte{command.Encode(update)}))
		if _, err := store.Apply(transition, false); err != nil {
			log.Fatal(err)
		}
		state = transition.After
	}

	apply(1, command.Set{Key: "colour", Value: []byte("green")})
	before := store.View().(*kvstore.View)
	defer before.Release()

	apply(2, command.Set{Key: "colour", Value: []byte("blue")})
	after := store.View().(*kvstore.View)
	defer after.Release()

	for _, view := range []*kvstore.View{before, after} {
		result := view.Query(command.Get{Key: "colour"})
		fmt.Printf("instance %d: %s\n", view.Applied(), result.Value)
	}
	// Output:
	// instance 1: green
	// instance 2: blue
}
