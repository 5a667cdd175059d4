package tree

import (
	"errors"
	"fmt"
)

// Errors that callers can test for with errors.Is. In addition, a missing file is reported as
// disk.ErrNotExist and a full disk as disk.ErrFull.
var (
	// ErrDamaged is returned if the file is corrupt, for example if a page does not match the
	// pointer to it, the free list is inconsistent, or both meta pages fail their checksums. Data
	// from a damaged page is never returned.
	ErrDamaged = errors.New("tree: the store file is damaged")
	// ErrForeign is returned if the file is not a store file.
	ErrForeign = errors.New("tree: this is not a store file")
	// ErrOCaml is returned for a Tokyo Cabinet file, the store format of the OCaml Arakoon. It
	// wraps ErrForeign.
	ErrOCaml = fmt.Errorf("%w of this implementation, but a database of the OCaml Arakoon: use arakoon cluster import to migrate its data into a cluster with separate directories", ErrForeign)
	// ErrNewer is returned if the file has a format version that this binary does not support.
	ErrNewer = errors.New("tree: the store file has a newer format")
)
