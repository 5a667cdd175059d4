package gateway

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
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

// fuzzedMethod is the type of a method's requests.
type fuzzedMethod struct {
	request      proto.Message
	manyRequests bool
}

var fuzzedMethods = []fuzzedMethod{
	{&pb.PutRequest{}, false},
	{&pb.RangeRequest{}, false},
	{&pb.TxnRequest{}, false},
	{&pb.WatchRequest{}, true},
	{&pb.LeaseKeepAliveRequest{}, true},
}

var defaultLimits etcdlimits.Options

// FuzzJSONReader compares the jsonReader with the decoder of etcd's gateway. Both must accept the same requests and
// decode them to the same messages, whether or not the length of the body is known and however it is split into
// reads. Each request must have a sufficient claim, and no other claim may remain.
//
// Each byte of splits is the length of one read, minus one. The first "*" in the body stands for 2^stretch letters,
// so that a short input can make a claim grow.
func FuzzJSONReader(f *testing.F) {
	const put, get, txn, watch, keepAlive = 0, 1, 2, 3, 4
	for _, seed := range []struct {
		method, stretch uint8
		body            string
	}{
		{put, 0, ""},
		{put, 0, ` {"key":"aw==", "value":"dg", "lease":"7", "prev_kv":true} and the rest`},
		{put, 0, `{"unknown":["}\"\\", {"a":null}, -1.5e3, "\u00e9é"], "ignoreValue":false}`},
		{put, 0, `{"unknown":"\"}","key":"aw=="}`},
		{put, 0, `{"unknown":[1.5e, 2],"key":"aw=="}`},
		{put, 0, `{"key":"aw==","key":"aw=="}`},
		{put, 0, `{"key":"aw==`},
		{put, 0, `[{"key":"aw=="}]`},
		{put, 9, `{"value":"*"}`},
		{put, 14, `{"value":"*"}`},
		{get, 0, `{"key":"AA==","range_end":"AA==","limit":1e2,"sort_order":"DESCEND","sort_target":1}`},
		{get, 0, "null"},
		{txn, 0, `{"compare":[{"target":"MOD","mod_revision":0}],"success":[{"request_txn":{"failure":[{},{}]}}]}`},
		{txn, 0, strings.Repeat(`{"success":[{"request_txn":`, 5) + "{}" + strings.Repeat("}]}", 5)},
		{watch, 9, `{"create_request":{"key":"*","filters":["NOPUT",1]}}` + "\r\n" + `{"cancel_request":{"watch_id":1}}`},
		{keepAlive, 0, `{"ID":1}{"ID":"2"} {"ID":x} {"ID":4}`},
	} {
		f.Add(seed.method, seed.stretch, []byte(seed.body), []byte{0, 2, 0, 30}, true)
		f.Add(seed.method, seed.stretch, []byte(seed.body), make([]byte, 100), false)
	}
	f.Fuzz(func(t *testing.T, methodIndex, stretch uint8, body, splits []byte, knownLength bool) {
		method := fuzzedMethods[int(methodIndex)%len(fuzzedMethods)]
		body = bytes.Replace(body, []byte("*"), bytes.Repeat([]byte("A"), 1<<(stretch%15)), 1)
		method.compare(t, body, splits, knownLength)
	})
}

// Such a request would slow down the fuzzer.
func TestJSONReader_ReleasesTheSmallerClaimOfARequestThatBecomesLarge(t *testing.T) {
	t.Parallel()
	body := `{"value":"` + strings.Repeat("A", 600<<10) + `"}`
	fuzzedMethod{request: &pb.PutRequest{}}.compare(t, []byte(body), nil, false)
}

func (m fuzzedMethod) compare(t *testing.T, body, splits []byte, knownLength bool) {
	length := -1
	if knownLength {
		length = len(body)
	}
	want, wantErr := m.decodeLikeEtcd(body)
	got, err := m.receiveAll(t, &splitReader{body, splits}, length)
	if status.Code(err) == codes.ResourceExhausted || err == mvcc.ErrTooManyOperations {
		require.True(t, mayExceedLimits(body), "a small request was refused: %v", err)
		require.LessOrEqual(t, len(got), len(want), "accepted requests")
	} else {
		require.Equal(t, status.Code(wantErr), status.Code(err), "etcd: %v, jsonReader: %v", wantErr, err)
		require.Len(t, got, len(want), "accepted requests")
	}
	for i := range got {
		require.True(t, proto.Equal(want[i], got[i]), "request %d is %v instead of %v", i, got[i], want[i])
	}
}

func mayExceedLimits(body []byte) bool {
	elements := bytes.Count(body, []byte("{")) + bytes.Count(body, []byte("[")) + bytes.Count(body, []byte(","))
	return len(body) > defaultLimits.MessageBytes() ||
		int64(elements)*(transport.StepBytes+levelBytes) > defaultLimits.JSONStructureBytes()
}

// decodeLikeEtcd returns the requests that etcd's generated gateway takes from a body.
func (m fuzzedMethod) decodeLikeEtcd(body []byte) (requests []proto.Message, err error) {
	format := runtime.JSONPb{UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true}}
	decoder := format.NewDecoder(bytes.NewReader(body))
	for {
		request := m.request.ProtoReflect().New().Interface()
		err := decoder.Decode(request)
		switch {
		case m.manyRequests && err != nil:
			return requests, nil
		case m.manyRequests:
			requests = append(requests, request)
		case err == nil || err == io.EOF:
			return []proto.Message{request}, nil
		default:
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
	}
}

// receiveAll returns the requests that a jsonReader takes from a body, and checks their claims.
func (m fuzzedMethod) receiveAll(t *testing.T, body io.Reader, length int) (requests []proto.Message, err error) {
	log := slog.New(slog.DiscardHandler)
	gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory}, log)
	account := gate.Open("root", &net.TCPAddr{}, func() bool { return true })
	server := &Server{cfg: Config{Limits: defaultLimits, Warnings: guard.NewWarnings(log)}}
	reader := newJSONReader(&httpConn{Conn: noDeadlines{}, server: server},
		&http.Request{Body: io.NopCloser(body), ContentLength: int64(length)})
	reader.manyRequests = m.manyRequests
	for {
		request := m.request.ProtoReflect().New().Interface()
		claim, err := reader.receive(t.Context(), account, request)
		paid := int64(transport.FreeBytes)
		if claim != nil {
			paid = claim.Size()
		}
		claim.Release()
		for _, pool := range gate.Stats() {
			require.Zero(t, pool.Held, "memory that has leaked in the pool %s", pool.Name)
		}
		if err == io.EOF && m.manyRequests {
			return requests, nil
		}
		if err != nil {
			return requests, err
		}
		require.LessOrEqual(t, int64(proto.Size(request)), paid, "the request exceeds its claim")
		requests = append(requests, request)
		if !m.manyRequests {
			return requests, nil
		}
	}
}

// splitReader returns up to lengths[i]+1 bytes from read i, and as many as possible from later reads. Like the body
// of an HTTP/1 request, it returns io.EOF together with the last bytes.
type splitReader struct{ rest, lengths []byte }

func (r *splitReader) Read(b []byte) (int, error) {
	if len(r.lengths) > 0 {
		b = b[:min(len(b), int(r.lengths[0])+1)]
		r.lengths = r.lengths[1:]
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	if len(r.rest) == 0 {
		return n, io.EOF
	}
	return n, nil
}

// noDeadlines is the connection of a body that never blocks.
type noDeadlines struct{ net.Conn }

func (noDeadlines) SetReadDeadline(time.Time) error { return nil }
