package h2

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"io"
	"net"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

// decodedBytes returns the memory for a request of m's type with the given encoded length. steps counts
// only for a transaction.
func decodedBytes(m proto.Message, length, steps int) int64 {
	switch m.(type) {
	case *pb.TxnRequest:
		return int64(length + steps*transport.StepBytes)
	case *pb.WatchRequest:
		return 4 * int64(length) // a filter of one byte is decoded to an int32
	default:
		return int64(length)
	}
}

// firstClaimBytes returns the memory to claim before a request is received. A large claim covers the most
// that the request can need, because large claims that wait to grow could deadlock.
func firstClaimBytes(m proto.Message, length int, compressed bool, limits etcdlimits.Options) int64 {
	switch {
	case length <= admission.MediumBytes:
		return int64(length)
	case compressed:
		return inflatingBytes(m, length, limits.MessageBytes(), limits)
	default:
		return decodedBytes(m, length, limits.Steps())
	}
}

// resize returns a claim of the given size in place of claim, which may be nil. If resize fails, it returns
// a claim that the caller must release.
func resize(ctx context.Context, account *guard.Account, claim *guard.Claim, size int64) (*guard.Claim, error) {
	if claim == nil {
		claim = account.NewClaim(admission.Requests)
		return claim, transport.AdmissionError(claim.Acquire(ctx, size))
	}
	if claim.Resize(size) {
		return claim, nil
	}
	// Waiting while holding a claim for the same memory could deadlock. The memory for large
	// requests is separate, and its holders never wait for smaller claims.
	larger := account.NewClaim(admission.Requests)
	if err := larger.Acquire(ctx, max(size, admission.MediumBytes+1)); err != nil {
		return claim, transport.AdmissionError(err)
	}
	claim.Release()
	larger.Resize(size)
	return larger, nil
}

// gzipReaderBytes is the memory of a gzip.Reader.
const gzipReaderBytes = 48 << 10

var errBadGzip = status.Error(codes.Internal, "arakoon: the compressed request is not one valid gzip member")

// inflatingBytes returns the most memory that is needed to decompress and decode a request of m's type.
func inflatingBytes(m proto.Message, compressed, length int, limits etcdlimits.Options) int64 {
	return int64(compressed+gzipReaderBytes) + decodedBytes(m, length, min(limits.Steps(), length/2))
}

// inflate decompresses a request of m's type. It replaces claim with one that decode does not have to
// enlarge, and returns a claim also if it fails.
//
// gzip ends with the length of its content. inflate checks and claims that length first, and stops there.
func (s *Server) inflate(ctx context.Context, account *guard.Account, body []byte, m proto.Message,
	claim *guard.Claim) ([]byte, *guard.Claim, error) {
	limits := s.cfg.Limits
	if len(body) < 4 {
		return nil, claim, errBadGzip
	}
	length := int64(binary.LittleEndian.Uint32(body[len(body)-4:]))
	if length > int64(limits.MessageBytes()) {
		return nil, claim, transport.MessageTooLarge(length, limits.MessageBytes())
	}
	claim, err := resize(ctx, account, claim, inflatingBytes(m, len(body), int(length), limits))
	if err != nil {
		return nil, claim, err
	}
	if length > bulkBufferBytes {
		s.inflating.Lock()
		defer s.inflating.Unlock()
	}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, claim, errBadGzip
	}
	content := make([]byte, length)
	_, err = io.ReadFull(r, content)
	if extra, end := r.Read(make([]byte, 1)); err != nil || extra > 0 || end != io.EOF { // the end verifies the checksum
		return nil, claim, errBadGzip
	}
	claim.Resize(decodedBytes(m, len(content), stepsOf(m, content, limits.Steps())))
	return content, claim, nil
}

// stepsOf is like countSteps for an encoded request of m's type.
func stepsOf(m proto.Message, body []byte, limit int) int {
	if _, isTxn := m.(*pb.TxnRequest); !isTxn {
		return 0
	}
	return countSteps(body, limit, 0)
}

// decode unmarshals a request into m. claim has firstClaimBytes, and is nil if the request has at
// most transport.FreeBytes. decode returns the claim that pays for m, also if it fails.
func decode(ctx context.Context, account *guard.Account, body []byte, m proto.Message,
	claim *guard.Claim, maxSteps int) (*guard.Claim, error) {
	steps := stepsOf(m, body, maxSteps)
	if steps > maxSteps {
		return claim, mvcc.ErrTooManyOperations
	}
	size := decodedBytes(m, len(body), steps)
	if hasGroup(body, m.ProtoReflect().Descriptor()) {
		return claim, errGroup
	}
	if size > transport.FreeBytes && (claim == nil || size != int64(len(body))) {
		var err error
		if claim, err = resize(ctx, account, claim, size); err != nil {
			return claim, err
		}
	}
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(body, m); err != nil {
		return claim, status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	return claim, nil
}

var errGroup = status.Error(codes.InvalidArgument, "arakoon: the request contains a protobuf group, which etcd's API does not use")

// hasGroup reports whether an encoded message of the given type, or a message in it, contains a
// group. The protobuf library skips an unknown group recursively, so 20 KB of nested groups would
// grow the stack of the call by a megabyte for which no claim pays.
func hasGroup(b []byte, message protoreflect.MessageDescriptor) (found bool) {
	fields := message.Fields()
	endsAtGroup := eachMessageField(b, func(number protowire.Number, value []byte) bool {
		field := fields.ByNumber(number)
		found = field != nil && field.Message() != nil && hasGroup(value, field.Message())
		return !found
	})
	return found || endsAtGroup
}

// Field numbers in etcd's messages.
const (
	txnCompareField = 1
	txnFailureField = 3
	nestedTxnField  = 4 // in a RequestOp
)

// countSteps returns the number of comparisons and operations in an encoded TxnRequest, including
// nested ones. It stops counting above limit, and at malformed input or a group, which
// also end decoding. Excessive depth counts as too many steps, because no claim pays for the stack.
func countSteps(txn []byte, limit, depth int) (steps int) {
	if depth > mvcc.MaxDepth {
		return limit + 1
	}
	eachMessageField(txn, func(number protowire.Number, step []byte) bool {
		if number > txnFailureField {
			return true
		}
		steps++
		if number != txnCompareField && steps <= limit {
			eachMessageField(step, func(number protowire.Number, nested []byte) bool {
				if number == nestedTxnField {
					steps += countSteps(nested, limit-steps, depth+1)
				}
				return steps <= limit
			})
		}
		return steps <= limit
	})
	return steps
}

// eachMessageField calls visit for each length-delimited field of an encoded message, until visit
// returns false, the input is malformed, or a group begins.
func eachMessageField(b []byte, visit func(protowire.Number, []byte) bool) (endsAtGroup bool) {
	for {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			return false
		}
		if kind == protowire.StartGroupType {
			return true
		}
		b = b[tag:]
		n := protowire.ConsumeFieldValue(number, kind, b)
		if n < 0 {
			return false
		}
		if kind == protowire.BytesType {
			if value, _ := protowire.ConsumeBytes(b); !visit(number, value) {
				return false
			}
		}
		b = b[n:]
	}
}

const (
	// chunkBytes is the size up to which a response is encoded into one buffer. A larger response is
	// encoded into several, and refers to its values instead of copying them.
	chunkBytes = 16 << 10
	// MinSharedBytes is the size below which a copy of a value takes less memory than a reference.
	MinSharedBytes = 256
	// partBytes is the memory for one element of a net.Buffers, including spare capacity.
	partBytes = 48
)

// encodedResponse is a response in its wire format.
type encodedResponse struct {
	parts  net.Buffers
	length int // without the prefix
}

// memory returns the memory that e occupies while it waits to be written.
func (e *encodedResponse) memory() int64 {
	return int64(e.length + partBytes*len(e.parts) + QueuedBytes)
}

// cachedSizes marshals a message on which proto.Size has been called.
var cachedSizes = proto.MarshalOptions{UseCachedSize: true}

// encode encodes a response for which proto.Size has just returned length. The result may refer to
// the values in m.
func encode(m proto.Message, length int) (*encodedResponse, error) {
	e := encoder{chunk: make([]byte, messagePrefixBytes, messagePrefixBytes+min(length, chunkBytes))}
	binary.BigEndian.PutUint32(e.chunk[1:], uint32(length))
	if length <= chunkBytes {
		e.copy(m, length)
	} else {
		e.message(m)
	}
	e.cut()
	return &encodedResponse{parts: e.parts, length: length}, e.err
}

type encoder struct {
	parts net.Buffers
	chunk []byte // bytes that follow parts
	err   error
}

// cut moves the bytes of the current chunk to parts. Its remaining capacity stays in use.
func (e *encoder) cut() {
	if len(e.chunk) > 0 {
		e.parts = append(e.parts, e.chunk)
		e.chunk = e.chunk[len(e.chunk):]
	}
}

// reserve makes space for n more bytes in the current chunk.
func (e *encoder) reserve(n int) {
	if cap(e.chunk)-len(e.chunk) < n {
		e.cut()
		e.chunk = make([]byte, 0, max(n, chunkBytes))
	}
}

func (e *encoder) copy(m proto.Message, length int) {
	e.reserve(length)
	if e.err == nil {
		e.chunk, e.err = cachedSizes.MarshalAppend(e.chunk, m)
	}
}

func (e *encoder) varint(number protowire.Number, kind protowire.Type, value uint64) {
	e.reserve(protowire.SizeTag(number) + protowire.SizeVarint(value))
	e.chunk = protowire.AppendVarint(protowire.AppendTag(e.chunk, number, kind), value)
}

func (e *encoder) bytes(number protowire.Number, b []byte) {
	if len(b) == 0 {
		return
	}
	e.varint(number, protowire.BytesType, uint64(len(b)))
	if len(b) < MinSharedBytes {
		e.reserve(len(b))
		e.chunk = append(e.chunk, b...)
		return
	}
	e.cut()
	e.parts = append(e.parts, b)
}

func (e *encoder) message(m proto.Message) {
	if kv, ok := m.(*mvccpb.KeyValue); ok {
		e.keyValue(kv)
		return
	}
	// Byte strings and nested messages precede the other fields. Protobuf allows fields in any order.
	scalars := m.ProtoReflect().New()
	m.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.Kind() == protoreflect.BytesKind && !field.IsList():
			e.bytes(field.Number(), value.Bytes())
		case field.Kind() != protoreflect.MessageKind || field.IsMap():
			scalars.Set(field, value)
		case field.IsList():
			for i := range value.List().Len() {
				e.nested(field.Number(), value.List().Get(i).Message().Interface())
			}
		default:
			e.nested(field.Number(), value.Message().Interface())
		}
		return true
	})
	e.copy(scalars.Interface(), proto.Size(scalars.Interface()))
}

func (e *encoder) nested(number protowire.Number, m proto.Message) {
	length := cachedSizes.Size(m)
	e.varint(number, protowire.BytesType, uint64(length))
	if length < MinSharedBytes {
		e.copy(m, length)
	} else {
		e.message(m)
	}
}

func (e *encoder) keyValue(kv *mvccpb.KeyValue) {
	integer := func(number protowire.Number, value int64) {
		if value != 0 {
			e.varint(number, protowire.VarintType, uint64(value))
		}
	}
	e.bytes(1, kv.Key)
	integer(2, kv.CreateRevision)
	integer(3, kv.ModRevision)
	integer(4, kv.Version)
	e.bytes(5, kv.Value)
	integer(6, kv.Lease)
}
