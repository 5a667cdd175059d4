// Package ocaml reads the files of the OCaml Arakoon: its log in every container, its store, and
// what its --dump-store prints. It changes no file, and doesn't execute what it reads.
//
//	NNN.tlog                 entries ─────────────────┐
//	NNN.tlx                  blocks of them, snappy ──┼─► Entry ─► Log.Replay: one per instance
//	NNN.tlf, NNN.tlc         blocks of them, bzip2 ───┘
//	head.db, NODE.db, dump   keys and values ─► ReadStore
//
// Input may be damaged or hostile: memory is bounded by [MaxEntryBytes], and whatever doesn't fit
// the format is a [Damage] that says where. Numbers are little-endian; a string is an int32 length
// and its bytes; an option is the byte 0, or 1 and a string.
//
// The files, in reading order:
//
//	the log    value.go (what an entry holds), logfile.go (one file), log.go (which files and entries count)
//	the store  store.go, dump.go, quoted.go, cabinet.go (the B+tree), cabinethash.go (the file below it)
//	both       damage.go
//
// Package ocamltest writes such logs.
package ocaml
