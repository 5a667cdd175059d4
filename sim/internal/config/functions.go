package config

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Functions are the user functions of every node.
func Functions() command.Functions { return command.Functions{"move": move} }

// move takes "from to" and moves a value, which it returns, with a mark of how many
// keys there are. If there is nothing to move it has written and fails.
func move(tx command.Tx, arg command.Option) (command.Option, error) {
	source, target, ok := strings.Cut(string(arg.Bytes), " ")
	switch { // functions may panic, and nothing happens
	case !arg.Some:
		panic("an argument is wanted")
	case !ok:
		panic(&source) // which stands elsewhere on each node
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
