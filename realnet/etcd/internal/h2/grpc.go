package h2

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file follows https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.

const (
	grpcContentType = "application/grpc"
	// messagePrefixBytes is the size of the prefix of a gRPC message: a flag for compression and
	// the length.
	messagePrefixBytes = 5
	// QueuedBytes is the memory that a queued response needs in addition to its bytes.
	QueuedBytes = 192
	// sendAheadBytes is the amount of earlier responses at which sending another one waits for the client.
	sendAheadBytes = 64 << 10
	// maxStatusBytes limits the text of a status. Many clients accept only 8 KiB in a trailer.
	maxStatusBytes = 4 << 10
)

var (
	errCompressed   = status.Error(codes.Unimplemented, "arakoon: requests may be compressed only with gzip")
	errTruncated    = status.Error(codes.Internal, "arakoon: the stream ended without a complete request")
	errManyRequests = status.Error(codes.Internal, "arakoon: the method takes only one request")
	errBadTimeout   = status.Error(codes.Internal, "arakoon: malformed grpc-timeout")

	errLargeMetadata = status.Errorf(codes.ResourceExhausted,
		"arakoon: the request was not executed, because its metadata exceeds %d bytes", transport.MaxHeaderBytes)

	grpcHeader = header{{Name: ":status", Value: "200"}, {Name: "content-type", Value: grpcContentType}}
	okTrailer  = header{{Name: "grpc-status", Value: "0"}}
)

func (st *stream) admitGRPC(f *http2.MetaHeadersFrame) (refusal header) {
	md := metadata.MD{}
	for _, one := range f.RegularFields() {
		md[one.Name] = append(md[one.Name], one.Value)
	}
	ctx := metadata.NewIncomingContext(st.conn.client.Context(), md)
	method := field(f, ":path")
	timeout, err := parseTimeout(field(f, "grpc-timeout"))
	if err == nil {
		st.call, err = st.conn.client.Admit(ctx, method)
	}
	if err != nil {
		return slices.Concat(grpcHeader, trailerOf(err))
	}
	if timeout == noTimeout {
		st.ctx, st.cancel = context.WithCancel(ctx)
	} else {
		st.ctx, st.cancel = context.WithTimeout(ctx, timeout)
	}
	st.desc = st.conn.server.cfg.Methods(method)
	st.gzip = field(f, "grpc-encoding") == "gzip"
	st.handler = st.serveGRPC
	return nil
}

const noTimeout = time.Duration(math.MaxInt64)

var timeoutUnits = map[byte]time.Duration{
	'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond,
}

func parseTimeout(text string) (time.Duration, error) {
	if text == "" {
		return noTimeout, nil
	}
	unit, known := timeoutUnits[text[len(text)-1]]
	count, err := strconv.ParseUint(text[:len(text)-1], 10, 32)
	if !known || err != nil {
		return 0, errBadTimeout
	}
	return min(time.Duration(count), noTimeout/unit) * unit, nil
}

func (st *stream) serveGRPC() (trailer header) {
	err := st.call.Serve(st.ctx, st, st.desc)
	if err != nil && st.ctx.Err() != nil {
		// The client's own deadline expires at about the same time. Its error must not depend on which is first.
		err = status.FromContextError(st.ctx.Err()).Err()
	}
	if !st.begun { // nothing is sent after Serve, so this needs no lock
		return slices.Concat(grpcHeader, trailerOf(err))
	}
	return trailerOf(err)
}

// trailerOf returns the trailer for the result of a call.
func trailerOf(err error) header {
	if err == nil {
		return okTrailer
	}
	result := status.Convert(err)
	trailer := header{{Name: "grpc-status", Value: strconv.Itoa(int(result.Code()))},
		{Name: "grpc-message", Value: percentEncode(result.Message())}}
	if hinted, ok := errors.AsType[*transport.HintedError](err); ok {
		trailer = append(trailer, hpack.HeaderField{Name: transport.HintKey, Value: hinted.Hint})
	}
	return trailer
}

func percentEncode(text string) string {
	var b []byte
	for i := 0; i < len(text) && len(b) < maxStatusBytes; i++ {
		if c := text[i]; c < ' ' || c > '~' || c == '%' {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}

// Finish implements transport.Stream.
func (st *stream) Finish() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	st.failLocked(transport.ErrStreamClosed)
	st.request.Release()
	st.request = nil
}

// Receive implements transport.Stream. If the method takes only one request, the client must end the
// stream after it.
func (st *stream) Receive(ctx context.Context, account *guard.Account, m proto.Message) error {
	only := !st.desc.ClientStreams
	size, compressed, err := st.awaitPrefix(ctx)
	if err == io.EOF && only {
		return errTruncated
	}
	if err != nil {
		return err
	}
	limits := st.conn.server.cfg.Limits
	var claim *guard.Claim
	if size > transport.FreeBytes {
		claim = account.NewClaim(admission.Requests)
		if err := claim.Acquire(ctx, firstClaimBytes(m, size, compressed, limits)); err != nil {
			return transport.AdmissionError(err)
		}
	}
	body, err := st.awaitBody(ctx, size, claim, only)
	if err == nil && compressed {
		body, claim, err = st.conn.server.inflate(ctx, account, body, m, claim)
	}
	if err == nil {
		claim, err = decode(ctx, account, body, m, claim, limits.Steps())
	}
	return st.holdRequest(claim, err)
}

// holdRequest takes over the claim of a request that has been received with the result err. It
// releases the claim instead if it returns an error.
func (st *stream) holdRequest(claim *guard.Claim, err error) error {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if err == nil {
		err = st.err
	}
	if err != nil {
		claim.Release()
		return err
	}
	st.request = claim
	return nil
}

// TakeRequest implements transport.Stream.
func (st *stream) TakeRequest() *guard.Claim {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	claim := st.request
	st.request = nil
	return claim
}

// awaitPrefix returns the length of the next request.
func (st *stream) awaitPrefix(ctx context.Context) (size int, compressed bool, err error) {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	st.request.Release()
	st.request = nil
	st.refillWindowLocked()
	err = st.awaitLocked(ctx, &st.readable, func() bool { return st.ended || len(st.early) >= messagePrefixBytes })
	switch {
	case err != nil:
		return 0, false, err
	case len(st.early) == 0:
		return 0, false, io.EOF
	case len(st.early) < messagePrefixBytes:
		return 0, false, errTruncated
	case st.early[0] != 0 && !st.gzip:
		return 0, false, errCompressed
	}
	length := binary.BigEndian.Uint32(st.early[1:])
	if limit := st.conn.server.cfg.Limits.MessageBytes(); int64(length) > int64(limit) {
		return 0, false, transport.MessageTooLarge(int64(length), limit)
	}
	return int(length), st.early[0] != 0, nil
}

// awaitBody opens the window for a request that has been admitted, and returns the request.
func (st *stream) awaitBody(ctx context.Context, size int, claim *guard.Claim, only bool) ([]byte, error) {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if st.err != nil {
		return nil, st.err
	}
	arrived := st.early[messagePrefixBytes:]
	if len(arrived) < size {
		st.body = append(make([]byte, 0, size), arrived...)
		st.setEarlyLocked(nil)
		st.expectLocked()
	} else {
		st.body = arrived[:size:size]
		st.setEarlyLocked(arrived[size:])
		st.refillWindowLocked() // a client cannot even end its stream while the window is negative
	}
	done := func() bool { return st.ended || st.missingLocked() == 0 && (!only || len(st.early) > 0) }
	if !done() {
		st.receiving = claim
		claim.BeginTransfer(st.abortRequest)
		err := st.awaitLocked(ctx, &st.readable, done)
		claim.EndTransfer()
		st.receiving = nil
		if err != nil {
			st.failLocked(err)
			return nil, err
		}
	}
	body := st.body
	st.body = nil
	switch {
	case len(body) < size:
		return nil, errTruncated
	case only && len(st.early) > 0:
		return nil, errManyRequests
	}
	return body, nil
}

// abortRequest ends a call whose request has stalled.
func (st *stream) abortRequest() {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	if st.receiving != nil {
		st.failLocked(transport.ErrStalledRequest)
	}
}

// Send implements transport.Stream.
func (st *stream) Send(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error {
	e, err := encode(m, length)
	if err != nil {
		claim.Release()
		return err
	}
	return st.sendEncoded(ctx, e, claim)
}

// SendResult implements transport.Stream.
func (st *stream) SendResult(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error {
	e, err := encode(m, length)
	if err != nil {
		claim.Release()
		return err
	}
	claim.Resize(min(e.memory(), claim.Size()))
	return st.sendEncoded(ctx, e, claim)
}

// sendEncoded queues a response, and takes over its claim. If there is no claim, sendEncoded first waits until
// the response fits in transport.FreeBytes or is the only one without a claim.
func (st *stream) sendEncoded(ctx context.Context, e *encodedResponse, claim *guard.Claim) error {
	response := queuedResponse{parts: e.parts, claim: claim}
	if claim == nil {
		response.unclaimed = e.length + QueuedBytes
	}
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	fits := func() bool {
		return claim != nil || st.unclaimed == 0 || st.unclaimed+response.unclaimed <= transport.FreeBytes
	}
	if err := st.awaitLocked(ctx, &st.writable, fits); err != nil {
		claim.Release()
		return err
	}
	st.unsent = append(st.unsent, response)
	st.unclaimed += response.unclaimed
	if claim != nil {
		claim.BeginTransfer(st.abortResponse)
	}
	st.queued += messagePrefixBytes + e.length
	if !st.begun {
		st.begun = true
		st.header = grpcHeader
	}
	if !st.desc.ServerStreams {
		return nil // the only response shares its write with the trailer
	}
	st.wakeWriterLocked()
	return st.awaitLocked(ctx, &st.writable, func() bool { return st.queued-e.length < sendAheadBytes })
}
