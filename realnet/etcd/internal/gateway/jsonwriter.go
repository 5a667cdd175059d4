package gateway

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// jsonOutput is the format of etcd's JSON responses.
var jsonOutput = protojson.MarshalOptions{UseProtoNames: true}

// cachedSizes returns the size of a message on which proto.Size has been called.
var cachedSizes = proto.MarshalOptions{UseCachedSize: true}

// maxBufferBytes limits the buffer through which a response is written.
const maxBufferBytes = 16 << 10

// jsonWriter is the http.ResponseWriter of the gateway. It sends each message of a stream as one
// chunk, because clients such as etcd3gw parse chunk by chunk.
//
// It reports no errors, which the gateway would log without a rate limit. A failed write closes the
// connection or stream, and that ends the call.
type jsonWriter struct {
	w       http.ResponseWriter
	conn    *httpConn
	chunked bool // true only for HTTP/1.1

	buffered []byte // output of the gateway since the last Flush
	status   int    // 0 unless the gateway has reported an error
	started  bool   // whether the status has been sent
	complete bool   // whether the response has been written, so that the gateway's output is dropped
}

// Header implements http.ResponseWriter.
func (j *jsonWriter) Header() http.Header { return j.w.Header() }

// WriteHeader implements http.ResponseWriter.
func (j *jsonWriter) WriteHeader(status int) {
	j.status = status
}

// Write implements http.ResponseWriter.
func (j *jsonWriter) Write(b []byte) (int, error) {
	if !j.complete {
		j.buffered = append(j.buffered, b...)
	}
	return len(b), nil
}

// Flush implements http.Flusher.
func (j *jsonWriter) Flush() {
	j.writeBuffered()
	j.w.(http.Flusher).Flush()
}

func (j *jsonWriter) writeBuffered() {
	if len(j.buffered) > 0 {
		j.begin()
		_, _ = j.w.Write(j.buffered)
		j.buffered = nil
	}
}

func (j *jsonWriter) begin() {
	if !j.started {
		j.started = true
		j.w.Header().Set("Content-Type", "application/json")
		j.w.WriteHeader(cmp.Or(j.status, http.StatusOK))
	}
}

// writeWhole writes the response to a unary call.
func (j *jsonWriter) writeWhole(r httpResponse) {
	j.begin()
	j.encode(j.w, r, "", "")
}

// The gateway puts these strings around each message of a stream.
const (
	resultPrefix = `{"result":`
	resultSuffix = "}\n"
)

// writeChunk writes one message of a stream.
func (j *jsonWriter) writeChunk(r httpResponse) {
	j.begin()
	defer j.Flush()
	if !j.chunked {
		j.encode(j.w, r, resultPrefix, resultSuffix)
		return
	}
	// net/http makes a chunk of each write, and so would need the whole text in memory. The message is
	// therefore encoded twice: to learn its length, and then directly to the connection.
	var length byteCounter
	j.encode(&length, httpResponse{message: r.message}, resultPrefix, resultSuffix)
	j.Flush()
	j.encode(j.conn, r, fmt.Sprintf("%x\r\n%s", int64(length), resultPrefix), resultSuffix+"\r\n")
}

// encode writes a response between a prefix and a suffix. If it fails, it aborts the response, so
// that the client cannot take a part of the response for the whole.
func (j *jsonWriter) encode(w io.Writer, r httpResponse, prefix, suffix string) {
	size := proto.Size(r.message)
	e := jsonEncoder{out: bufio.NewWriterSize(r.claim.Writer(w), min(2*size+jsonPieceBytes, maxBufferBytes))}
	e.text(prefix)
	e.message(r.message.ProtoReflect())
	e.text(suffix)
	if e.err != nil || e.out.Flush() != nil {
		j.conn.abort()
	}
}

type byteCounter int64

// Write implements io.Writer.
func (c *byteCounter) Write(b []byte) (int, error) {
	*c += byteCounter(len(b))
	return len(b), nil
}

// jsonPieceBytes is the size, in protobuf's wire format, of the largest message that a jsonEncoder
// passes to protojson as a whole.
const jsonPieceBytes = 1 << 10

// jsonEncoder writes the JSON form of a message piece by piece. A response therefore needs no more
// memory than over gRPC, although its text is longer.
type jsonEncoder struct {
	out   *bufio.Writer
	piece []byte
	err   error
}

func (e *jsonEncoder) text(s string) {
	if e.err == nil {
		_, e.err = e.out.WriteString(s)
	}
}

// marshal writes m with protojson, except for the given number of bytes at each end.
func (e *jsonEncoder) marshal(m protoreflect.Message, trim int) {
	if e.err == nil {
		e.piece, e.err = jsonOutput.MarshalAppend(e.piece[:0], m.Interface())
	}
	if e.err == nil {
		_, e.err = e.out.Write(e.piece[trim : len(e.piece)-trim])
	}
}

// message writes a message. proto.Size must have been called on it or on a message that contains it.
func (e *jsonEncoder) message(m protoreflect.Message) {
	if cachedSizes.Size(m.Interface()) <= jsonPieceBytes {
		e.marshal(m, 0)
		return
	}
	e.text("{")
	separator := ""
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		if field := fields.Get(i); m.Has(field) {
			e.text(separator)
			e.field(m, field)
			separator = ","
		}
	}
	e.text("}")
}

func (e *jsonEncoder) field(m protoreflect.Message, field protoreflect.FieldDescriptor) {
	value := m.Get(field)
	if field.IsMap() || field.Kind() != protoreflect.MessageKind && field.Kind() != protoreflect.BytesKind {
		alone := m.New()
		alone.Set(field, value)
		e.marshal(alone, len("{"))
		return
	}
	e.text(`"` + field.TextName() + `":`)
	if !field.IsList() {
		e.value(field, value)
		return
	}
	e.text("[")
	for i := 0; i < value.List().Len() && e.err == nil; i++ {
		if i > 0 {
			e.text(",")
		}
		e.value(field, value.List().Get(i))
	}
	e.text("]")
}

func (e *jsonEncoder) value(field protoreflect.FieldDescriptor, value protoreflect.Value) {
	if field.Kind() == protoreflect.MessageKind {
		e.message(value.Message())
		return
	}
	e.text(`"`)
	// e.out keeps its first error, and returns it again for the closing quote.
	encoder := base64.NewEncoder(base64.StdEncoding, e.out)
	_, _ = encoder.Write(value.Bytes())
	_ = encoder.Close()
	e.text(`"`)
}
