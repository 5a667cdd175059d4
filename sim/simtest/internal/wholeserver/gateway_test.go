package wholeserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"sync/atomic"

	"github.com/stretchr/testify/assert"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// gatewayPaths holds the paths of the JSON gateway by the names of their methods.
var gatewayPaths = map[string]string{
	"Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange", "Txn": "kv/txn", "Compact": "kv/compaction",
	"Watch": "watch", "LeaseGrant": "lease/grant", "LeaseRevoke": "lease/revoke", "LeaseKeepAlive": "lease/keepalive",
	"LeaseTimeToLive": "lease/timetolive", "LeaseLeases": "lease/leases", "Lock": "lock/lock", "Unlock": "lock/unlock",
	"Campaign": "election/campaign", "Proclaim": "election/proclaim", "Leader": "election/leader",
	"Observe": "election/observe", "Resign": "election/resign", "MemberList": "cluster/member/list",
	"Status": "maintenance/status", "Alarm": "maintenance/alarm", "Hash": "maintenance/hash",
	"HashKV": "maintenance/hashkv", "Snapshot": "maintenance/snapshot", "Defragment": "maintenance/defragment",
	"MoveLeader": "maintenance/transfer-leadership", "Authenticate": "auth/authenticate", "AuthStatus": "auth/status",
	"AuthEnable": "auth/enable", "UserAdd": "auth/user/add", "UserDelete": "auth/user/delete", "UserGet": "auth/user/get",
	"UserList": "auth/user/list", "UserChangePassword": "auth/user/changepw", "UserGrantRole": "auth/user/grant",
	"UserRevokeRole": "auth/user/revoke", "RoleAdd": "auth/role/add", "RoleDelete": "auth/role/delete",
	"RoleGet": "auth/role/get", "RoleList": "auth/role/list", "RoleGrantPermission": "auth/role/grant",
	"RoleRevokePermission": "auth/role/revoke",
}

// A gateway diverts the calls of an etcd client to the JSON gateway. Its interceptors come last, so the
// workload and all checks are the same for both protocols.
type gateway struct {
	w         *world
	http      *http.Client
	endpoints []string
	calls     atomic.Int64
}

// post sends a request to the next node. It converts a response with an error to that error.
func (g *gateway) post(ctx context.Context, method string, body io.Reader) (io.ReadCloser, error) {
	endpoint := g.endpoints[int(g.calls.Add(1))%len(g.endpoints)]
	url := "https://" + endpoint + "/v3/" + gatewayPaths[path.Base(method)]
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		return nil, err
	}
	if token := tokenOf(ctx); token != "" {
		request.Header.Set("Authorization", token)
	}
	response, err := g.http.Do(request)
	if err != nil {
		return nil, g.transportError(ctx, err)
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	var failure struct {
		gatewayError
		Error *gatewayError // set if the call is a stream
	}
	if err := json.NewDecoder(response.Body).Decode(&failure); err != nil {
		return nil, g.transportError(ctx, err)
	}
	if failure.Error != nil {
		failure.gatewayError = *failure.Error
	}
	assert.NotZero(g.w.t, failure.Code, "gateway: the response %q to %s has no error", response.Status, method)
	return nil, status.Error(failure.Code, failure.Message)
}

type gatewayError struct {
	Code    codes.Code
	Message string
}

// transportError converts a failure to send a request or to read a response, as gRPC would.
func (g *gateway) transportError(ctx context.Context, err error) error {
	if errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError)) {
		g.w.t.Errorf("gateway: a response is not valid: %v", err)
	}
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	return status.Error(codes.Unavailable, "gateway: "+err.Error())
}

func (g *gateway) encode(m any) []byte {
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m.(proto.Message))
	assert.NoError(g.w.t, err)
	// Package protojson adds white space that depends on the binary.
	var compact bytes.Buffer
	assert.NoError(g.w.t, json.Compact(&compact, text))
	return compact.Bytes()
}

func (g *gateway) decode(text []byte, m any) error {
	err := protojson.Unmarshal(text, m.(proto.Message))
	assert.NoError(g.w.t, err, "gateway: a response is not valid: %.200s", text)
	return err
}

// unary is a grpc.UnaryClientInterceptor.
func (g *gateway) unary(ctx context.Context, method string, request, response any, cc *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if gatewayPaths[path.Base(method)] == "" {
		return invoke(ctx, method, request, response, cc, opts...)
	}
	body, err := g.post(ctx, method, bytes.NewReader(g.encode(request)))
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil {
		return g.transportError(ctx, err)
	}
	return g.decode(text, response)
}

// stream is a grpc.StreamClientInterceptor.
func (g *gateway) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if gatewayPaths[path.Base(method)] == "" || method == health.Health_Watch_FullMethodName {
		return open(ctx, desc, cc, method, opts...)
	}
	body, requests := io.Pipe()
	s := &gatewayStream{gateway: g, ctx: ctx, requests: requests, opened: make(chan struct{})}
	context.AfterFunc(ctx, func() { _ = body.CloseWithError(ctx.Err()) })
	go func() {
		defer close(s.opened)
		var responses io.Reader // closed by package http at its end, or once ctx is done
		responses, s.err = g.post(ctx, method, body)
		if s.err == nil {
			s.responses = json.NewDecoder(responses)
		}
	}()
	return s, nil
}

// gatewayStream is a call whose request and response bodies each hold a sequence of messages.
type gatewayStream struct {
	grpc.ClientStream // nil, because the other methods are not used
	gateway           *gateway
	ctx               context.Context
	requests          *io.PipeWriter

	opened    chan struct{} // closed once the fields below are set
	responses *json.Decoder
	err       error
}

// SendMsg implements grpc.ClientStream. As in gRPC, only RecvMsg reports why a stream has failed.
func (s *gatewayStream) SendMsg(m any) error {
	_, _ = s.requests.Write(append(s.gateway.encode(m), '\n'))
	return nil
}

// CloseSend implements grpc.ClientStream.
func (s *gatewayStream) CloseSend() error { return s.requests.Close() }

// RecvMsg implements grpc.ClientStream.
func (s *gatewayStream) RecvMsg(m any) error {
	<-s.opened
	if s.err != nil {
		return s.err
	}
	var line struct {
		Result json.RawMessage
		Error  *gatewayError
	}
	switch err := s.responses.Decode(&line); {
	case errors.Is(err, io.EOF):
		return io.EOF
	case err != nil:
		return s.gateway.transportError(s.ctx, err)
	case line.Error != nil:
		return status.Error(line.Error.Code, line.Error.Message)
	}
	return s.gateway.decode(line.Result, m)
}
