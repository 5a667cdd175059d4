// Package dump writes and parses dumps, the text form of keys and values that "arakoon load" reads.
//
// # Reading order
//
//	dump.go         the format, and the Writer
//	dump_reader.go  the Reader, which detects an incomplete dump
//	store.go        dumping a store file, even if it is corrupt
package dump
