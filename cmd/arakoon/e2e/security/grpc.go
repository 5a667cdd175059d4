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

// As much of protobuf, gRPC and HTTP/2 (RFC 9113) as the attacks on etcd_port and their bystanders need.

const (
	methodPut   = "/etcdserverpb.KV/Put"
	methodRange = "/etcdserverpb.KV/Range"
	methodTxn   = "/etcdserverpb.KV/Txn"
	methodWatch = "/etcdserverpb.Watch/Watch"
)

// Types and flags of frames.
const (
	dataFrame, headersFrame, resetFrame, settingsFrame = 0, 1, 3, 4
	endOfStream, endOfHeaders                          = 1, 4
)

// field is a field of protobuf that has a length.
func field(number byte, content []byte) []byte {
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(content))), content...)
}

// message is the fields behind gRPC's prefix.
func message(fields ...[]byte) []byte {
	body := slices.Concat(fields...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

func appendFrame(b []byte, kind, flags byte, stream int, payload []byte) []byte {
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(payload))<<8|uint32(kind)), flags)
	return append(binary.BigEndian.AppendUint32(b, uint32(stream)), payload...)
}

// openCalls is the bytes of a connection that begins so many calls with the same data. after may add frames to each.
func openCalls(calls int, method string, data []byte, after func(b []byte, stream int) []byte) []byte {
	b, headers := appendFrame([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settingsFrame, 0, 0, nil), []byte{}
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "a"}, {"content-type", "application/grpc"}} {
		headers = fmt.Appendf(headers, "\x00%c%s%c%s", len(h[0]), h[0], len(h[1]), h[1]) // literal, by RFC 7541
	}
	for stream := 1; stream < 2*calls; stream += 2 {
		b = appendFrame(b, headersFrame, endOfHeaders, stream, headers)
		for piece := range slices.Chunk(data, 16<<10) {
			b = appendFrame(b, dataFrame, 0, stream, piece)
		}
		if after != nil {
			b = after(b, stream)
		}
	}
	return b
}

func endCall(b []byte, stream int) []byte { return appendFrame(b, dataFrame, endOfStream, stream, nil) }
func resetCall(b []byte, stream int) []byte {
	return appendFrame(b, resetFrame, 0, stream, []byte{0, 0, 0, 8})
}

func (s *stage) etcdAddress(node string) string {
	return fmt.Sprint("127.0.0.1:", s.c.Config().Node(node).EtcdPort)
}

// etcdClient makes calls that keep the rules of HTTP/2, on a connection of its own that ends with ctx.
type etcdClient struct {
	address   string
	transport *http.Transport
}

func (s *stage) newEtcdClient(ctx context.Context, node string) etcdClient {
	t := &http.Transport{Protocols: &http.Protocols{}, DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return s.dial(ctx, address) // with TLS, if there is any
	}}
	t.Protocols.SetUnencryptedHTTP2(true)
	return etcdClient{s.etcdAddress(node), t}
}

func (c etcdClient) begin(ctx context.Context, method string, request []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.address+method, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/grpc")
	return c.transport.RoundTrip(r)
}

// follow returns a function that waits for the next bytes of a watch, which it begins anew after a failure.
func (c etcdClient) follow(ctx context.Context, key []byte) func(context.Context) (err error) {
	var watch *http.Response
	events := make([]byte, 64<<10)
	return func(context.Context) (err error) {
		if watch == nil {
			if watch, err = c.begin(ctx, methodWatch, message(field(1, key))); err != nil {
				return err
			}
		}
		if _, err = watch.Body.Read(events); err != nil {
			_, watch = watch.Body.Close(), nil // it has failed already
		}
		return err
	}
}

func (c etcdClient) call(ctx context.Context, method string, request []byte) error {
	r, err := c.begin(ctx, method, request)
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }() // it was only read
	if _, err = io.Copy(io.Discard, r.Body); err != nil || r.Trailer.Get("Grpc-Status") == "0" {
		return err
	}
	return fmt.Errorf("refused: %s", cmp.Or(r.Trailer.Get("Grpc-Message"), r.Header.Get("Grpc-Message")))
}
