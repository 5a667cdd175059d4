//go:build e2e

package security

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
)

// This file implements the parts of protobuf, gRPC and HTTP/2 (RFC 9113) that the attacks on the
// etcd port and their workload need.

const (
	methodPut   = "/etcdserverpb.KV/Put"
	methodRange = "/etcdserverpb.KV/Range"
	methodTxn   = "/etcdserverpb.KV/Txn"
	methodWatch = "/etcdserverpb.Watch/Watch"
)

// Frame types, flags and error codes of HTTP/2.
const (
	dataFrame     = 0
	headersFrame  = 1
	resetFrame    = 3
	settingsFrame = 4

	endOfStream  = 1
	endOfHeaders = 4

	cancelCode = 8
)

// field encodes a length-delimited protobuf field.
func field(number byte, content []byte) []byte {
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(content))), content...)
}

// message encodes the fields as a gRPC message.
func message(fields ...[]byte) []byte {
	body := slices.Concat(fields...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

func appendFrame(b []byte, kind, flags byte, stream int, payload []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload))<<8|uint32(kind))
	b = append(b, flags)
	b = binary.BigEndian.AppendUint32(b, uint32(stream))
	return append(b, payload...)
}

// openCalls returns the bytes of a connection that starts a number of calls with the same data. If
// finish is not nil, it appends further frames to each call.
func openCalls(calls int, method string, data []byte, finish func(b []byte, stream int) []byte) []byte {
	var headers []byte
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "a"}, {"content-type", "application/grpc"}} {
		// This is a literal header field without indexing (RFC 7541, section 6.2.2).
		headers = fmt.Appendf(headers, "\x00%c%s%c%s", len(h[0]), h[0], len(h[1]), h[1])
	}
	b := appendFrame([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settingsFrame, 0, 0, nil)
	for stream := 1; stream < 2*calls; stream += 2 {
		b = appendFrame(b, headersFrame, endOfHeaders, stream, headers)
		for chunk := range slices.Chunk(data, 16<<10) {
			b = appendFrame(b, dataFrame, 0, stream, chunk)
		}
		if finish != nil {
			b = finish(b, stream)
		}
	}
	return b
}

func endCall(b []byte, stream int) []byte {
	return appendFrame(b, dataFrame, endOfStream, stream, nil)
}

func resetCall(b []byte, stream int) []byte {
	return appendFrame(b, resetFrame, 0, stream, []byte{0, 0, 0, cancelCode})
}

func (a *attacker) etcdAddress(node string) string {
	return fmt.Sprint("127.0.0.1:", a.cluster.Config().Node(node).EtcdPort)
}

// etcdClient is a gRPC client that follows the rules of HTTP/2.
type etcdClient struct {
	address   string
	transport *http.Transport
}

// newEtcdClient returns a client with its own connection, which is closed when ctx ends.
func (a *attacker) newEtcdClient(ctx context.Context, node string) etcdClient {
	transport := &http.Transport{
		Protocols: &http.Protocols{},
		// If the cluster uses TLS, dial adds it without the knowledge of the transport.
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return a.dial(ctx, address) },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	return etcdClient{a.etcdAddress(node), transport}
}

func (c etcdClient) start(ctx context.Context, method string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.address+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/grpc")
	return c.transport.RoundTrip(request)
}

func (c etcdClient) call(ctx context.Context, method string, body []byte) error {
	response, err := c.start(ctx, method, body)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	if response.Trailer.Get("Grpc-Status") != "0" {
		return fmt.Errorf("%s failed: %s", method, cmp.Or(response.Trailer.Get("Grpc-Message"), response.Header.Get("Grpc-Message")))
	}
	return nil
}

// watch returns a function that waits for the next bytes of a watch on key. The watch lasts until
// ctx ends, and is restarted after a failure.
func (c etcdClient) watch(ctx context.Context, key []byte) func(context.Context) error {
	var events io.ReadCloser
	buffer := make([]byte, 64<<10)
	return func(context.Context) error {
		if events == nil {
			response, err := c.start(ctx, methodWatch, message(field(1, key)))
			if err != nil {
				return err
			}
			events = response.Body
		}
		_, err := events.Read(buffer)
		if err != nil {
			_ = events.Close()
			events = nil
		}
		return err
	}
}
