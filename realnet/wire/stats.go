package wire

import (
	"encoding/binary"
	"fmt"
	"math"
)

// FieldType is the type of a [Field]. Fields are used only in the STATISTICS response, where each
// is encoded as a 32-bit type, a name string and a value.
type FieldType int32

// The possible types of a Field.
const (
	FieldInt32  FieldType = 1
	FieldInt64  FieldType = 2
	FieldFloat  FieldType = 3
	FieldString FieldType = 4
	FieldList   FieldType = 5 // a 32-bit count followed by the nested fields, in order
)

// Field is a named value in the STATISTICS response. Type determines which of Int, Float, String
// and List holds the value.
type Field struct {
	Type   FieldType
	Name   string
	Int    int64
	Float  float64
	String string
	List   []Field
}

// Float returns a Field that holds a 64-bit floating-point number.
func Float(name string, v float64) Field { return Field{Type: FieldFloat, Name: name, Float: v} }

// Int32 returns a Field that holds a 32-bit integer.
func Int32(name string, v int32) Field { return Field{Type: FieldInt32, Name: name, Int: int64(v)} }

// Int64 returns a Field that holds a 64-bit integer.
func Int64(name string, v int64) Field { return Field{Type: FieldInt64, Name: name, Int: v} }

// List returns a Field that holds a list of nested fields.
func List(name string, fields ...Field) Field {
	return Field{Type: FieldList, Name: name, List: fields}
}

// AppendField appends the encoding of f to b. It panics if the type of f is invalid.
func AppendField(b []byte, f Field) []byte {
	b = AppendString(AppendInt32(b, int32(f.Type)), f.Name)
	switch f.Type {
	case FieldInt32:
		return AppendInt32(b, int32(f.Int))
	case FieldInt64:
		return AppendInt64(b, f.Int)
	case FieldFloat:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(f.Float))
	case FieldString:
		return AppendString(b, f.String)
	case FieldList:
		b = AppendInt32(b, int32(len(f.List)))
		for _, e := range f.List {
			b = AppendField(b, e)
		}
		return b
	default:
		panic(fmt.Sprintf("wire: unknown statistics field type %d", f.Type))
	}
}

// Limits on the number and nesting depth of the fields that DecodeFields accepts.
const (
	maxFields     = 1 << 16
	maxFieldDepth = 8
)

// DecodeFields decodes the payload of a STATISTICS response, which is a single Field. If the
// payload is malformed, the error wraps ErrReply.
func DecodeFields(b []byte) (Field, error) {
	d := fieldReader{payloadReader: payloadReader{b: b}}
	f := d.field(0)
	if len(d.b) > 0 {
		d.fail("%d trailing bytes", len(d.b))
	}
	if d.problem != "" {
		return f, fmt.Errorf("%w: statistics: %s", ErrReply, d.problem)
	}
	return f, nil
}

type fieldReader struct {
	payloadReader
	count int
}

func (d *fieldReader) field(depth int) Field {
	d.count++
	if d.count > maxFields || depth > maxFieldDepth {
		d.fail("too many fields, or fields nested too deeply")
		return Field{}
	}
	f := Field{Type: FieldType(d.int32()), Name: d.text()}
	switch f.Type {
	case FieldInt32:
		f.Int = int64(d.int32())
	case FieldInt64:
		f.Int = d.int64()
	case FieldFloat:
		f.Float = math.Float64frombits(uint64(d.int64()))
	case FieldString:
		f.String = d.text()
	case FieldList:
		n := d.int32()
		if n < 0 {
			d.fail("negative list length")
		}
		for i := 0; i < n && d.problem == ""; i++ {
			f.List = append(f.List, d.field(depth+1))
		}
	default:
		d.fail("unknown field type %d", f.Type)
	}
	return f
}
