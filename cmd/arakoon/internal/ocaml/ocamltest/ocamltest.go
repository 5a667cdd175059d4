// Package ocamltest writes logs as the OCaml Arakoon does, for tests and trials of what reads them.
// It shares no code with the reader. Updates, values and entries are their bytes.
package ocamltest

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"path/filepath"
	"slices"

	"github.com/dsnet/compress/bzip2"
	"github.com/klauspost/compress/snappy"
)

// None is the option without a string.
var None = []byte{0}

// Some is the option with a string.
func Some(s string) []byte { return Fields(true, s) }

// Fields encodes an int as int32, an int64, a bool and a string; bytes are taken as they are. An
// update is its tag and its fields: Fields(1, "key", "value").
func Fields(fields ...any) (b []byte) {
	for _, f := range fields {
		switch f := f.(type) {
		case int:
			b = binary.LittleEndian.AppendUint32(b, uint32(f))
		case string:
			b = append(binary.LittleEndian.AppendUint32(b, uint32(len(f))), f...)
		case []byte:
			b = append(b, f...)
		default:
			b = must(binary.Append(b, binary.LittleEndian, f))
		}
	}
	return b
}

// Set is the update that stores a value.
func Set(key, value string) []byte { return Fields(1, key, value) }

// Sequence is the update that consists of others.
func Sequence(updates ...[]byte) []byte { return Fields(5, len(updates), slices.Concat(updates...)) }

// Value is a value of clients.
func Value(updates ...[]byte) []byte {
	updates = slices.Clone(updates)
	slices.Reverse(updates)
	return Fields(0xff, byte('c'), false, len(updates), slices.Concat(updates...))
}

// Master is the value that names a master.
func Master(name string, lease int64) []byte { return Fields(0xff, byte('m'), name, lease) }

// Marked is a value with the marker of a start or stop.
func Marked(value []byte, marker string) []byte { return Fields(value, Some(marker)) }

// Entry is an entry of the log. Its body is a value, or one update as old versions wrote it.
func Entry(instance int64, body []byte) []byte {
	return Fields(instance, ^crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)), len(body), body)
}

// File is a log file in the container that its name says. An archive has so many entries per block.
func File(name string, perBlock int, entries ...[]byte) (file []byte) {
	extension := filepath.Ext(name)
	if extension == ".tlx" {
		file = Fields("snappy")
	}
	for block := range slices.Chunk(entries, perBlock) {
		last, all := block[len(block)-1][:8], slices.Concat(block...)
		switch extension {
		case ".tlx":
			file = append(file, Fields(last, string(snappy.Encode(nil, all)))...)
		case ".tlf":
			file = append(file, Fields(last, Bzip2(all))...)
		case ".tlc":
			file = append(file, Fields(len(block)-1, Bzip2(all))...)
		default:
			file = append(file, all...)
		}
	}
	return file
}

// Bzip2 packs bytes.
func Bzip2(b []byte) string {
	var packed bytes.Buffer
	w := must(bzip2.NewWriter(&packed, &bzip2.WriterConfig{Level: bzip2.BestSpeed}))
	must(w.Write(b))
	must(0, w.Close())
	return packed.String()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
