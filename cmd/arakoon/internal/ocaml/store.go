package ocaml

import (
	"bufio"
	"io"
	"os"
)

// Store is what a store says of itself.
type Store struct {
	Next int64 // the first instance that it doesn't have whole; 0 in a new store
	// Done is how many updates of instance Next it has already. A dump doesn't say.
	Done      int
	IsDump    bool
	ClusterID string // "": not known
	Nursery   bool   // it has a routing, an interval or other administrative keys, which aren't given
	LeftOpen  bool   // the node hasn't closed the file: it was killed, or still runs
}

// ReadStore gives every key and value of a store to visit, until that fails. The file is head.db,
// NODE.db, a backup, or a dump. A store has no checksums, so only damage to its structure is found.
func ReadStore(path string, visit func(key, value []byte) error) (Store, error) {
	f, size, err := openRegular(path)
	if err != nil {
		return Store{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	if begin, _ := bufio.NewReader(io.NewSectionReader(f, 0, size)).Peek(len(cabinetMagic)); string(begin) != cabinetMagic {
		return ReadDump(path, f, visit)
	}
	if journal, err := os.Stat(path + ".wal"); err == nil && journal.Size() > 0 {
		return Store{}, Place{File: path + ".wal"}.damage("it isn't empty, so the store is in the middle of a transaction")
	}
	return readCabinet(path, f, size, visit)
}
