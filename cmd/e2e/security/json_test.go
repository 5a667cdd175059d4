//go:build e2e

package security

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// This file has the attacks on HTTP/1 at the etcd port.

func postHeader(path string, length int) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", path, length)
}

func post(path, body string) []byte { return append(postHeader(path, len(body)), body...) }

// unfinishedPost returns a request whose chunked body never ends.
func unfinishedPost(path, body string) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", path, len(body), body)
}

// jsonSpan returns the fields key and range_end that select all keys with a prefix.
func jsonSpan(prefix string) string {
	r := rangeOf(prefix)
	return fmt.Sprintf(`"key":%q,"range_end":%q`, base64.StdEncoding.EncodeToString(r.Key), base64.StdEncoding.EncodeToString(r.RangeEnd))
}

// sendHTTP sends a request on a new connection, which is closed when ctx ends.
func (a *attacker) sendHTTP(ctx context.Context, node string, request []byte) (net.Conn, error) {
	conn, err := a.dial(ctx, a.etcdAddress(node))
	if err != nil {
		return nil, err
	}
	a.hits.Add(1)
	_, err = conn.Write(request)
	return conn, err
}

// readHTTP reads a response, and returns the length of its body.
func readHTTP(conn io.Reader) (int64, error) {
	response, err := http.ReadResponse(bufio.NewReaderSize(conn, 64<<10), nil)
	if err != nil {
		return 0, err
	}
	return io.Copy(io.Discard, response.Body)
}

// hugeJSONRequests sends transactions with a million empty operations, with deep nesting, and with an
// invalid value that an error message would quote. Decoding the first two would take a hundred times
// their size in memory.
func hugeJSONRequests(ctx context.Context, a *attacker) {
	requests := [][]byte{
		post("/v3/kv/txn", `{"success":[`+strings.Repeat("{},", megabyte)+"{}]}"),
		post("/v3/kv/txn", strings.Repeat(`{"success":[{"request_txn":`, 3000)+"{}"+strings.Repeat("}]}", 3000)),
		post("/v3/kv/put", `{"key":"`+strings.Repeat("!", 3*megabyte)+`"}`),
	}
	other := a.withKeyOf(otherUser)
	forEach(a.cluster.Names(), func(name string) {
		times(30, func(i int) {
			for harness.Sleep(ctx, retryPause) == nil {
				call, cancel := context.WithCancel(ctx)
				if conn, err := other.sendHTTP(call, name, requests[i%len(requests)]); err == nil {
					_, _ = readHTTP(conn) // The node is expected to refuse the request.
				}
				cancel()
			}
		})
	})
}

// unfinishedHTTPRequests stops in the middle of headers with thousands of lines, and of large bodies.
// The node must not keep a parsed or buffered copy for each connection.
func unfinishedHTTPRequests(ctx context.Context, a *attacker) {
	header := []byte("GET /version HTTP/1.1\r\n")
	for i := range 1500 {
		header = fmt.Appendf(header, "%x:\n", i)
	}
	value := `{"x":"` + strings.Repeat("v", 2*megabyte)
	a.withKeyOf(otherUser).holdEtcdPorts(ctx,
		pool{size: 300, sources: 1, perSecond: 100, payload: header},
		pool{size: 200, sources: 1, perSecond: 100, payload: append(postHeader("/v3/kv/put", 3*megabyte), value...)},
		pool{size: 200, sources: 1, perSecond: 100, payload: unfinishedPost("/v3/watch", value)})
}

// endlessProbesOfEtcd requests the metrics and the health endpoints without pause, as a caller without
// a role.
func endlessProbesOfEtcd(ctx context.Context, a *attacker) {
	paths := []string{"/metrics", "/health", "/readyz"}
	unknown := a.withKeyOf(unknownUser)
	master := a.master(ctx)
	times(30, func(i int) {
		request := fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", paths[i%len(paths)])
		conn, err := unknown.sendHTTP(ctx, master, request)
		for err == nil {
			if _, err = readHTTP(conn); err == nil {
				_, err = conn.Write(request)
			}
		}
	})
}

// slowJSONLists is like slowLists through the JSON gateway. The text of a list is longer than its
// values, and must not be kept in memory in addition to them.
func slowJSONLists(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	master := a.master(ctx)
	reader := a.withKeyOf(readerUser)
	a.mustAllSucceed("lists", 6, func(int) error {
		conn, err := reader.sendHTTP(ctx, master, post("/v3/kv/range", "{"+jsonSpan(dataPrefix)+"}"))
		if err != nil {
			return err
		}
		length, err := readHTTP(harness.Throttle(conn, 2*listRate))
		if err == nil && length < listKeys*megabyte*4/3 {
			return fmt.Errorf("the list has only %d bytes", length)
		}
		return err
	})
}

// stalledJSONTransfers needs more memory than the node has, for requests that it never finishes and for
// responses and events that it never reads. The node must end the transfers that keep others waiting,
// before it would give up on their connections after 30 s.
func stalledJSONTransfers(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, admission.StallTime+15*time.Second)
	defer cancel()
	master := a.master(ctx)
	// A list first needs the memory for medium responses, of which the watches use up their user's share.
	writer, reader := a.withKeyOf(writerUser), a.withKeyOf(readerUser)
	stall := func(user *attacker, what string, request []byte) {
		var ended atomic.Bool
		attempt, stop := context.WithCancel(ctx)
		defer stop()
		times(50, func(int) {
			conn, err := user.sendHTTP(attempt, master, request)
			if err != nil {
				return
			}
			// A write reveals that the node has closed the connection. A read would end the stall.
			for err == nil && harness.Sleep(attempt, time.Second) == nil {
				_, err = conn.Write([]byte(" "))
			}
			if attempt.Err() == nil {
				ended.Store(true)
				stop()
			}
		})
		if !ended.Load() {
			a.reportf("none of the stalled %s was ended", what)
		}
	}
	span := jsonSpan(dataPrefix)
	concurrently(
		func() { stall(writer, "requests", append(postHeader("/v3/kv/put", megabyte), '{')) },
		func() { stall(writer, "lists", post("/v3/kv/range", "{"+span+"}")) },
		func() {
			stall(reader, "watches", post("/v3/watch", `{"create_request":{"start_revision":1,`+span+"}}"))
		})
}
