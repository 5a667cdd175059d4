package gateway

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

// jsonInput is the format of etcd's JSON requests.
var jsonInput = protojson.UnmarshalOptions{DiscardUnknown: true}

const (
	// firstBufferBytes is the size of the first buffer for a request of unknown length. Keep-alives and
	// most watch requests fit in it, and then need no claim.
	firstBufferBytes = 256
	// maxErrorBytes limits the description of a malformed request, which may quote any part of it.
	maxErrorBytes = 256
)

// Decoding needs memory for the structure of a request, which can be far larger than its text. An
// object costs transport.StepBytes, and any other element elementBytes. Each level of nesting beyond freeDepth
// also costs levelBytes of stack.
const (
	elementBytes = 32
	freeDepth    = 8
	levelBytes   = 2 << 10
)

// flatStructureBytes covers the structure of a request without nested objects. It is claimed together
// with the text, because a caller that has yet to log in cannot enlarge a claim.
const flatStructureBytes = transport.StepBytes + 16*elementBytes

var errSlowJSON = status.Error(codes.Unavailable, "arakoon: the request was not executed: the client stopped sending it")

// jsonReader reads the requests of one call from an HTTP body. It holds a claim for each request
// before it buffers or decodes the request. One goroutine may receive while another one stops it.
type jsonReader struct {
	conn         *httpConn
	limits       etcdlimits.Options
	length       int64 // length of the body, or -1 if it is unknown
	manyRequests bool  // whether the method takes a stream of requests

	// receiving is held while the body is in use, and guards the following fields.
	receiving guard.IOMutex
	body      io.Reader
	buffered  *bufio.Reader // reads body through Read
	transfer  *guard.Claim  // pays for the request that is arriving
	consumed  int           // bytes that have been read from buffered since the previous request
	midway    bool          // whether the client must keep sending

	mu          sync.Mutex // guards the following fields and the connection's read deadline
	ended       bool       // whether the body has been read completely
	interrupted error      // set when reading must stop
}

func newJSONReader(c *httpConn, r *http.Request) *jsonReader {
	j := &jsonReader{conn: c, limits: c.server.cfg.Limits, length: r.ContentLength,
		body: r.Body, ended: r.Body == http.NoBody}
	j.buffered = bufio.NewReaderSize(j, transport.FreeBytes)
	return j
}

func (j *jsonReader) tooLong() error {
	return status.Errorf(codes.ResourceExhausted, "arakoon: a JSON request may have at most %d bytes: "+
		"send less data at a time, or raise the option etcd_max_request_bytes", j.limits.JSONBytes())
}

// Read implements io.Reader. It limits the wait for the client, except between streamed requests.
func (j *jsonReader) Read(b []byte) (int, error) {
	if err := j.beginRead(); err != nil {
		return 0, err
	}
	n, err := j.body.Read(b)
	j.transfer.Moved(n)
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case err == nil:
	case err == io.EOF:
		j.ended = true
	case j.interrupted != nil:
		err = j.interrupted
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = errSlowJSON
	default:
		err = status.Errorf(codes.InvalidArgument, "arakoon: the body of the request is incomplete: %v", err)
	}
	if err != nil && err != io.EOF {
		j.interrupted = err
	}
	return n, err
}

func (j *jsonReader) beginRead() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.ended:
		// net/http now waits for the client to disconnect, and a deadline would cancel the call.
		return io.EOF
	case j.interrupted != nil:
		return j.interrupted
	case j.midway:
		j.conn.limitReading(j.conn.server.cfg.StallTime)
	default:
		_ = j.conn.SetReadDeadline(time.Time{}) // any error also makes the read fail
	}
	return nil
}

// interrupt makes the current and all later reads fail, unless the body has been read completely. It
// does not block.
func (j *jsonReader) interrupt(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.ended && j.interrupted == nil {
		j.interrupted = err
		j.conn.limitReading(0)
	}
}

// stop ends all reading, and reports whether the connection can carry another request. The context
// of a concurrent call of receive must be done.
func (j *jsonReader) stop() bool {
	j.interrupt(transport.ErrStreamClosed)
	j.receiving.Lock()
	defer j.receiving.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.ended && j.interrupted == nil
}

// skipRest discards the body of a call that has ended without receiving its only request. Many clients
// read the response only after they have sent the whole request.
func (j *jsonReader) skipRest() {
	if j.manyRequests {
		return
	}
	j.receiving.Lock()
	defer j.receiving.Unlock()
	j.midway = true
	j.consumed = -j.limits.JSONBytes() // a request that is somewhat too long also gets its error
	_ = j.discardRest()                // stop reports an incomplete body
}

// discardRest reads to the end of the body, which counts towards the length of the current request.
func (j *jsonReader) discardRest() error {
	_, err := j.buffered.Discard(j.limits.JSONBytes() - j.consumed + 1)
	switch err {
	case io.EOF:
		return nil
	case nil:
		return j.tooLong()
	default:
		return err
	}
}

// receive decodes the next request into m. It returns the claim that pays for m, also if it fails.
//
// As in etcd, a method that takes one request treats an empty body as {} and ignores any text after
// the request. A stream of requests ends with io.EOF, also at a malformed request.
func (j *jsonReader) receive(ctx context.Context, account *guard.Account, m proto.Message) (*guard.Claim, error) {
	j.receiving.Lock()
	defer j.receiving.Unlock()
	r := &jsonRequest{ctx: ctx, account: account, reader: j, limit: j.limits.JSONBytes()}
	err := r.read()
	if err == nil && !j.manyRequests {
		err = j.discardRest()
	}
	j.transfer.EndTransfer()
	j.transfer = nil
	switch {
	case err == io.EOF && !j.manyRequests:
		return nil, nil
	case err != nil:
		return r.claim, err
	}
	err = r.decode(m)
	if j.manyRequests && status.Code(err) == codes.InvalidArgument {
		r.claim.Release()
		return nil, j.endMalformed(account, err)
	}
	return r.claim, err
}

// endMalformed ends a stream of requests at a malformed request. It reads the rest of the body,
// because net/http would otherwise not notice when the client disconnects.
func (j *jsonReader) endMalformed(account *guard.Account, reason error) error {
	j.conn.server.cfg.Warnings.Warn("ignoring a malformed JSON request and the rest of its stream",
		"client", account.Client(), "reason", status.Convert(reason).Message())
	j.midway = false
	if err := j.discardRest(); err != nil {
		return err
	}
	return io.EOF
}

// jsonRequest is one request while it is being received.
type jsonRequest struct {
	ctx     context.Context
	account *guard.Account
	reader  *jsonReader
	limit   int // maximum length of text

	text    []byte
	scanner jsonScanner
	claim   *guard.Claim // nil while the request needs no more than transport.FreeBytes
	held    int64        // size of claim
}

// read reads the text of the request. It returns io.EOF if the body ends before the request begins.
func (r *jsonRequest) read() error {
	j := r.reader
	j.consumed = 0
	j.midway = !j.manyRequests
	if !j.manyRequests && j.length >= 0 {
		if j.length > int64(j.limits.JSONBytes()) {
			return j.tooLong()
		}
		r.limit = int(j.length)
	}
	for !r.scanner.done {
		_, err := j.buffered.Peek(1)
		if err == io.EOF && len(r.text) > 0 {
			return nil // decode reports the truncation
		}
		if err != nil {
			return err
		}
		if err := r.takeBuffered(); err != nil {
			return err
		}
	}
	return nil
}

// takeBuffered moves the bytes that have arrived and belong to the request to r.text.
func (r *jsonRequest) takeBuffered() error {
	j := r.reader
	part, _ := j.buffered.Peek(j.buffered.Buffered()) // buffered bytes cause no error
	skipped := 0
	if len(r.text) == 0 {
		skipped = len(part) - len(bytes.TrimLeft(part, " \t\r\n"))
	}
	part = part[skipped:]
	part = part[:r.scanner.scan(part)]
	j.consumed += skipped + len(part)
	switch {
	case j.consumed > j.limits.JSONBytes():
		return j.tooLong()
	case r.scanner.structure > j.limits.JSONStructureBytes():
		return mvcc.ErrTooManyOperations
	}
	if err := r.grow(len(r.text) + len(part)); err != nil {
		return err
	}
	r.text = append(r.text, part...)
	j.midway = j.midway || len(r.text) > 0
	_, err := j.buffered.Discard(skipped + len(part))
	return err
}

// grow makes space for a text of the given length.
func (r *jsonRequest) grow(length int) error {
	if length <= cap(r.text) {
		return nil
	}
	capacity := r.limit
	if r.reader.manyRequests || r.reader.length < 0 {
		capacity = min(max(length, 2*cap(r.text), firstBufferBytes), r.limit)
	}
	r.reader.transfer.EndTransfer() // the client is not to blame for a wait
	size := etcdlimits.JSONCopies * int64(capacity)
	if size > transport.FreeBytes {
		size += flatStructureBytes
	}
	if err := r.reserve(size); err != nil {
		return err
	}
	r.reader.transfer = r.claim
	r.claim.BeginTransfer(func() { r.reader.interrupt(transport.ErrStalledRequest) })
	// In a stream of requests, the window would outlast the claim.
	if stream := r.reader.conn.stream; stream != nil && !r.reader.manyRequests {
		stream.Expect(capacity - length)
	}
	r.text = append(make([]byte, 0, capacity), r.text...)
	return nil
}

// reserve makes the claim at least as large as size.
//
// Waiting while holding a claim in the same pool could deadlock. A claim that cannot grow at once
// therefore waits in a pool for larger claims. No such pool exists for a large claim, so it covers the
// most that the request can need.
func (r *jsonRequest) reserve(size int64) error {
	if size <= max(r.held, transport.FreeBytes) {
		return nil
	}
	switch {
	case r.claim == nil:
	case size <= admission.MediumBytes && r.claim.Resize(size):
		r.held = size
		return nil
	case r.held <= admission.SmallBytes:
		size = max(size, admission.SmallBytes+1)
	default:
		size = max(size, admission.MediumBytes+1)
	}
	if size > admission.MediumBytes {
		size = etcdlimits.JSONCopies*int64(r.limit) + r.reader.limits.JSONStructureBytes()
	}
	larger := r.account.NewClaim(admission.Requests)
	if err := larger.Acquire(r.ctx, size); err != nil {
		return transport.AdmissionError(err)
	}
	r.claim.Release()
	r.claim = larger
	r.held = size
	return nil
}

// decode decodes the text into m, and reduces the claim to the memory of m.
func (r *jsonRequest) decode(m proto.Message) error {
	if err := r.reserve(etcdlimits.JSONCopies*int64(cap(r.text)) + r.scanner.structure); err != nil {
		return err
	}
	// protojson accepts a number with an empty exponent, which is not JSON and which etcd refuses.
	if err := jsonInput.Unmarshal(r.text, m); err != nil || !json.Valid(r.text) {
		return r.malformed(err)
	}
	size := proto.Size(m)
	if limit := r.reader.limits.MessageBytes(); size > limit {
		return transport.MessageTooLarge(int64(size), limit)
	}
	if memory := int64(size) + r.scanner.structure; memory > transport.FreeBytes && r.claim != nil {
		r.claim.Resize(min(memory, r.held))
	} else {
		r.claim.Release()
		r.claim = nil
	}
	return nil
}

// malformed returns etcd's error for a request that has a syntax error, or that protojson has rejected
// with err. etcd checks the syntax with package json first.
func (r *jsonRequest) malformed(err error) error {
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(r.text, new(struct{}))); ok {
		err = syntax
		if !r.scanner.done && strings.HasPrefix(syntax.Error(), "unexpected end") {
			err = io.ErrUnexpectedEOF
		}
	}
	text := err.Error()
	return status.Error(codes.InvalidArgument, strings.ToValidUTF8(strings.Clone(text[:min(len(text), maxErrorBytes)]), "?"))
}

// jsonScanner finds the end of a JSON object, and estimates the memory for its structure. It does not
// check the syntax.
type jsonScanner struct {
	depth, maxDepth   int
	inString, escaped bool
	done              bool
	structure         int64
}

// scan consumes b up to the end of the object, and returns the number of bytes consumed.
func (s *jsonScanner) scan(b []byte) int {
	if s.depth == 0 && len(b) > 0 && b[0] != '{' {
		s.done = true // this is no request, and the bytes at hand are enough to report that
		return len(b)
	}
	for i, c := range b {
		switch {
		case s.escaped:
			s.escaped = false
		case s.inString:
			s.escaped = c == '\\'
			s.inString = c != '"'
		case c == '"':
			s.inString = true
		case c == ',':
			s.structure += elementBytes
		case c == '[':
			s.descend(elementBytes)
		case c == '{':
			s.descend(transport.StepBytes)
		case c == '}' || c == ']':
			s.depth--
			if s.depth == 0 {
				s.done = true
				return i + 1
			}
		}
	}
	return len(b)
}

func (s *jsonScanner) descend(memory int64) {
	s.structure += memory
	s.depth++
	if s.depth > max(s.maxDepth, freeDepth) {
		s.maxDepth = s.depth
		s.structure += levelBytes
	}
}
