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
// # Reading order
//
//	value.go                    the contents of log entries
//	logfile.go                  reading one log file
//	log.go                      selecting log files and entries
//	store.go                    reading a store
//	dump.go, quoted.go          reading the output of --dump-store, and its quoted strings
//	cabinet.go, cabinethash.go  the B+tree of a Tokyo Cabinet file, and its hash table
//	corruption.go               errors for malformed input
//
// Package ocamltest writes logs in these formats.
package ocaml
