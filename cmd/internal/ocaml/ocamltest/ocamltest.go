// Package ocamltest writes logs in the format of the OCaml Arakoon, for testing code that reads
// them. It shares no code with the reader. Updates, values and entries are all represented as
// encoded bytes.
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

// None is the encoding of an absent optional string.
var None = []byte{0}

// Some encodes an optional string that is present.
func Some(s string) []byte { return Fields(true, s) }

// Fields concatenates the encodings of its arguments. It supports int (encoded as int32), int64,
// bool and string, and copies byte slices unchanged. An update is its tag followed by its fields,
// for example Fields(1, "key", "value").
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

// Set encodes an update that sets key to value.
func Set(key, value string) []byte { return Fields(1, key, value) }

// Sequence encodes a sequence of updates.
func Sequence(updates ...[]byte) []byte { return Fields(5, len(updates), slices.Concat(updates...)) }

// Value encodes a log value that contains the given client updates.
func Value(updates ...[]byte) []byte {
	updates = slices.Clone(updates)
	slices.Reverse(updates)
	return Fields(0xff, byte('c'), false, len(updates), slices.Concat(updates...))
}

// Master encodes a log value that announces a master.
func Master(name string, lease int64) []byte { return Fields(0xff, byte('m'), name, lease) }

// Marked appends to value a marker like those that a node writes when it starts or stops.
func Marked(value []byte, marker string) []byte { return Fields(value, Some(marker)) }

// Entry encodes a log entry. The body is a value, or a single update as written by old versions.
func Entry(instance int64, body []byte) []byte {
	return Fields(instance, ^crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)), len(body), body)
}

// File encodes a log file in the container format that the extension of name selects. Compressed
// formats contain perBlock entries in each block.
func File(name string, perBlock int, entries ...[]byte) (file []byte) {
	extension := filepath.Ext(name)
	if extension == ".tlx" {
		file = Fields("snappy")
	}
	for block := range slices.Chunk(entries, perBlock) {
		last := block[len(block)-1][:8]
		all := slices.Concat(block...)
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

// Bzip2 returns b compressed with bzip2.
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
