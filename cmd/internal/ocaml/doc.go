// Package ocaml reads the files of the OCaml Arakoon: its transaction log in all container formats,
// its store, and the output of its --dump-store option. It never modifies a file and does not
// execute the updates that it reads.
//
//	NNN.tlog                 uncompressed entries ───────┐
//	NNN.tlx                  blocks of entries, snappy ──┼─► Entry ─► Log.Replay: one per instance
//	NNN.tlf, NNN.tlc         blocks of entries, bzip2 ───┘
//	head.db, NODE.db, dump   keys and values ─► ReadStore
//
// Input may be corrupt or malicious. Memory use is bounded by [MaxEntryBytes], and malformed input
// is reported as a [CorruptionError] with its position.
//
// Numbers are encoded in little-endian order. A string is an int32 length followed by the bytes. An
// option is either the byte 0, or the byte 1 followed by a string.
//
// The files, in reading order:
//
//	log     value.go (entry contents), logfile.go (one file), log.go (selecting files and entries)
//	store   store.go, dump.go, quoted.go, cabinet.go (the B+tree), cabinethash.go (its hash table)
//	errors  corruption.go
//
// Package ocamltest writes logs in these formats.
package ocaml
