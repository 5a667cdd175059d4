package h2

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

var errBodyLength = errors.New("its length differs from Content-Length")

// exchange is a stream whose request is not a gRPC call. It implements transport.Exchange.
type exchange struct {
	*stream
	request *http.Request
	fields  http.Header // of the response
	status  int         // 0 until WriteHeader is called

	// The remaining fields are guarded by conn.mu.
	deadline      time.Time
	read          int64 // bytes of the body that the handler has read
	wantsContinue bool  // whether the client waits for status 100 before it sends the body
}

func (st *stream) admitHTTP(f *http2.MetaHeadersFrame) (refusal header) {
	r, err := parseRequest(f)
	if err != nil {
		return statusHeader(http.StatusBadRequest)
	}
	ctx := st.conn.client.Context()
	st.call, err = st.conn.client.Admit(metadata.NewIncomingContext(ctx, transport.MetadataOf(r.Header)), transport.HTTPMethod)
	if err != nil {
		return statusHeader(http.StatusTooManyRequests)
	}
	st.ctx, st.cancel = context.WithCancel(transport.WithinExchange(ctx))
	e := &exchange{stream: st, request: r.WithContext(st.ctx), fields: http.Header{},
		wantsContinue: strings.EqualFold(r.Header.Get("Expect"), "100-continue")}
	e.request.RemoteAddr = st.conn.socket.RemoteAddr().String()
	e.request.Body = io.NopCloser(e)
	st.handler = e.serveHTTP
	return nil
}

func parseRequest(f *http2.MetaHeadersFrame) (*http.Request, error) {
	r := &http.Request{Method: field(f, ":method"), RequestURI: field(f, ":path"), Proto: "HTTP/2.0", ProtoMajor: 2,
		Host: cmp.Or(field(f, ":authority"), field(f, "host")), Header: http.Header{}, ContentLength: -1}
	for _, one := range f.RegularFields() {
		r.Header.Add(one.Name, one.Value)
	}
	var err error
	if r.URL, err = url.ParseRequestURI(r.RequestURI); err != nil || field(f, "content-length") == "" {
		return r, err
	}
	length, err := strconv.ParseUint(field(f, "content-length"), 10, 63)
	r.ContentLength = int64(length)
	return r, err
}

func (e *exchange) serveHTTP() (trailer header) {
	defer func() {
		// As in net/http, a panic ends only its request.
		if reason := recover(); reason != nil {
			e.conn.server.cfg.Warnings.Warn("HTTP server error", "reason", reason)
			e.Abort()
		}
	}()
	if e.ctx.Err() == nil { // a request that is reset at once must cost no work
		e.conn.server.cfg.HTTP(e, e.request)
		e.Flush()
	}
	return nil
}

// Conn implements transport.Exchange.
func (e *exchange) Conn() (net.Conn, transport.Client) { return e.conn.socket, e.conn.client }

// Read reads the body of the request.
func (e *exchange) Read(b []byte) (int, error) {
	e.conn.mu.Lock()
	defer e.conn.mu.Unlock()
	if err := e.awaitBodyLocked(); err != nil {
		e.stopReadingLocked()
		return 0, err
	}
	if len(e.early) == 0 {
		return 0, io.EOF
	}
	n := copy(b, e.early)
	e.setEarlyLocked(e.early[n:])
	e.read += int64(n)
	e.expected = max(e.expected-n, 0)
	return n, nil
}

// awaitBodyLocked waits until more of the body or its end has arrived.
func (e *exchange) awaitBodyLocked() error {
	if w := &e.conn.writer; e.wantsContinue && !e.begun && !e.closed {
		e.wantsContinue = false
		w.control = w.appendHeader(w.control, e.id, statusHeader(http.StatusContinue), 0)
		w.wake.raise()
	}
	e.refillWindowLocked()
	if !e.deadline.IsZero() && len(e.early) == 0 && !e.ended {
		defer time.AfterFunc(time.Until(e.deadline), func() { _ = e.SetReadDeadline(time.Now()) }).Stop()
	}
	err := e.awaitLocked(e.ctx, &e.readable, func() bool { return len(e.early) > 0 || e.ended || e.discarding })
	arrived := e.read + int64(len(e.early))
	switch length := e.request.ContentLength; {
	case e.discarding:
		return os.ErrDeadlineExceeded
	case err == nil && length >= 0 && (arrived > length || e.ended && arrived < length):
		return errBodyLength // the handler claims its memory according to that length
	}
	return err
}

// SetReadDeadline implements transport.Exchange. It never fails.
func (e *exchange) SetReadDeadline(t time.Time) error {
	e.conn.mu.Lock()
	defer e.conn.mu.Unlock()
	e.deadline = t
	if !t.IsZero() && time.Until(t) <= 0 {
		e.stopReadingLocked()
	}
	return nil
}

// Expect implements transport.Exchange.
func (e *exchange) Expect(n int) {
	e.conn.mu.Lock()
	defer e.conn.mu.Unlock()
	e.expected = n
	e.expectLocked()
}

// EnableFullDuplex is for http.ResponseController. A stream is always full duplex.
func (*exchange) EnableFullDuplex() error { return nil }

// Header implements http.ResponseWriter.
func (e *exchange) Header() http.Header { return e.fields }

// WriteHeader implements http.ResponseWriter.
func (e *exchange) WriteHeader(status int) { e.status = cmp.Or(e.status, status) }

// Flush implements http.Flusher.
func (e *exchange) Flush() { _, _ = e.Write(nil) } // an error ends the stream

// Write implements http.ResponseWriter. It returns when the writer has taken b, so the stream needs no buffer.
func (e *exchange) Write(b []byte) (int, error) {
	defer time.AfterFunc(e.conn.server.cfg.StallTime, e.abortResponse).Stop()
	e.conn.mu.Lock()
	defer e.conn.mu.Unlock()
	if !e.begun {
		e.begun = true
		e.header = e.responseHeader(b)
	}
	if len(b) > 0 && e.request.Method != http.MethodHead && !e.closed {
		e.unsent = append(e.unsent, queuedResponse{parts: net.Buffers{b}})
		e.queued = len(b)
	}
	e.wakeWriterLocked()
	// Only closing the stream may end this wait early, because the writer must not keep b.
	if err := e.awaitLocked(context.Background(), &e.writable, func() bool { return e.queued == 0 }); err != nil {
		return 0, err
	}
	return len(b), nil
}

// responseHeader returns the header for a response whose body begins with first.
func (e *exchange) responseHeader(first []byte) header {
	if len(first) > 0 && e.fields.Get("Content-Type") == "" {
		e.fields.Set("Content-Type", http.DetectContentType(first))
	}
	e.fields.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	// HTTP/2 forbids these two fields.
	e.fields.Del("Connection")
	e.fields.Del("Transfer-Encoding")
	h := statusHeader(cmp.Or(e.status, http.StatusOK))
	for name, values := range e.fields { // order does not matter
		h = append(h, hpack.HeaderField{Name: strings.ToLower(name), Value: strings.Join(values, ", ")})
	}
	return h
}
