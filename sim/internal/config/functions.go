package config

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Functions returns the user functions that are registered on every simulated node.
func Functions() command.Functions { return command.Functions{"move": move} }

// move is a user function that moves a value to another key. Its argument has the form "source
// target". It stores the value at the target with "m" prepended, and returns the original value. It
// writes to the target before it reads the source, so a missing source tests that the writes of a
// failed function are rolled back.
func move(tx command.Tx, arg command.Option) (command.Option, error) {
	source, target, ok := strings.Cut(string(arg.Bytes), " ")
	// Invalid arguments test that a panic in a user function leaves the state unchanged.
	switch {
	case !arg.Some:
		panic("an argument is wanted")
	case !ok:
		panic(&source) // a pointer, so the panic value differs between nodes
	}
	all := tx.Range(command.Open(), command.Open(), 100)
	tx.Set(target, fmt.Appendf(nil, "%d keys", len(all)))
	value := tx.Get(source)
	if !value.Some {
		return command.None, command.Errorf(command.CodeNotFound, "%s", source)
	}
	tx.Delete(source)
	tx.Set(target, append([]byte("m"), value.Bytes...))
	return value, nil
}
