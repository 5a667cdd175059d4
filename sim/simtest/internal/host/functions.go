package host

import (
	"fmt"
	"hash"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// recording wraps user functions so that their writes and results are also added to the given hash.
// Comparing this hash between nodes detects a nondeterministic function immediately. Without it,
// diverged stores could go unnoticed for a long time.
func recording(functions command.Functions, effects hash.Hash) command.Functions {
	all := command.Functions{}
	for name, function := range functions { // iteration order does not matter
		all[name] = func(tx command.Tx, arg command.Option) (command.Option, error) {
			result, err := function(recordingTx{tx, effects}, arg)
			fmt.Fprintf(effects, "%t %q %v\n", result.Some, result.Bytes, err)
			return result, err
		}
	}
	return all
}

type recordingTx struct {
	command.Tx
	effects hash.Hash
}

// Set implements command.Tx.
func (tx recordingTx) Set(key string, value []byte) {
	tx.Tx.Set(key, value)
	fmt.Fprintf(tx.effects, "set %q %q\n", key, value)
}

// Delete implements command.Tx.
func (tx recordingTx) Delete(key string) bool {
	fmt.Fprintf(tx.effects, "delete %q\n", key)
	return tx.Tx.Delete(key)
}
