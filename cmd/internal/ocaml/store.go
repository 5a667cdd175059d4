package ocaml

import (
	"bufio"
	"io"
	"os"
)

// Store holds the metadata of an OCaml Arakoon store.
type Store struct {
	Next int64 // first instance that is not fully applied, or 0 for a new store
	// Done is the number of updates that have already been applied from the partially applied
	// instance Next. It is always 0 for a dump, which does not record it.
	Done      int
	IsDump    bool
	ClusterID string // empty if unknown
	// Nursery is true if the store contains administrative keys of a nursery (a sharded group of
	// OCaml clusters), such as a routing table or a key interval. ReadStore skips these keys.
	Nursery  bool
	LeftOpen bool // the file was not closed, because its node was killed or is still running
}

// ReadStore calls visit for each key and value in a store, and stops at the first error. The file
// can be head.db, NODE.db, a backup or a dump. A store has no checksums, so only structural
// corruption is detected.
func ReadStore(path string, visit func(key, value []byte) error) (Store, error) {
	f, size, err := openRegular(path)
	if err != nil {
		return Store{}, err
	}
	defer func() { _ = f.Close() }() // read-only
	if begin, _ := bufio.NewReader(io.NewSectionReader(f, 0, size)).Peek(len(cabinetMagic)); string(begin) != cabinetMagic {
		return ReadDump(path, f, visit)
	}
	if journal, err := os.Stat(path + ".wal"); err == nil && journal.Size() > 0 {
		return Store{}, Position{File: path + ".wal"}.corrupt("the journal is not empty, so the store is in the middle of a transaction")
	}
	return readCabinet(path, f, size, visit)
}
