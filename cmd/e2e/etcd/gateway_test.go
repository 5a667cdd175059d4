//go:build e2e

package etcd

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// httpRequest is a request that is sent to both Arakoon and etcd.
type httpRequest struct {
	method string // POST if empty
	path   string
	body   string
	// token is the Authorization header. The text "TOKEN" in it stands for the token of the store's
	// latest login.
	token  string
	member int
	// stream is true if the response is a stream that stays open. The test reads that many messages,
	// and then checks that no further one follows.
	stream   bool
	messages int
	// generated names a field that contains a lease ID which the server has chosen.
	generated string
	// refused marks a watch without valid credentials. Arakoon sends the same messages as etcd, but
	// then ends the stream, on which nothing more could arrive.
	refused bool
	// unidentified is the response of a port that identifies its clients, if it differs from etcd's.
	// Such a port reveals nothing about the cluster to a caller without credentials.
	unidentified *httpResponse
}

// httpResponse is the part of a response that must be equal for both stores.
type httpResponse struct {
	Status      int
	ContentType string
	Messages    []any // parsed JSON values, or lines of text
	Open        bool  // whether the stream was still open
}

// variableFields lists the JSON fields whose values may differ between the stores. They must still be
// present in both responses or in neither.
var variableFields = []string{
	"cluster_id", "member_id", "token",
	"raft_term", "raftTerm", "raftIndex", "raftAppliedIndex", "authRevision",
	"dbSize", "dbSizeInUse", "dbSizeQuota",
	"etcdserver", "etcdcluster", "storage", "storageVersion",
	"peerURLs", "clientURLs",
}

// variableFieldsByPath lists further such fields, whose names have other meanings in other responses.
var variableFieldsByPath = map[string][]string{
	"/v3/cluster/member/list": {"ID"},
	"/v3/maintenance/status":  {"leader", "version"},
}

const (
	keyRequest = `{"key":"YQ=="}`
	// largeLease is a lease ID that a float64 cannot represent.
	largeLease = "9007199254740993"
)

// requestsWithoutUsers run in order on an empty store.
var requestsWithoutUsers = []httpRequest{
	{method: "GET", path: "/version"},
	{method: "GET", path: "/health"},
	{method: "GET", path: "/health?serializable=true"},
	{method: "GET", path: "/livez"},
	{method: "GET", path: "/readyz"},
	{method: "GET", path: "/v3/kv/range"},
	{method: "GET", path: "/v2/members"},

	{path: "/v3/kv/put", body: `{"key":"YQ==","value":"MQ=="}`},
	{path: "/v3beta/kv/range", body: keyRequest},
	{path: "/v3alpha/kv/range", body: keyRequest},
	{path: "/v3/kv/put", body: `{"key":"Yg"}`},
	{path: "/v3/kv/put", body: `{"key":"-_8=","value":null,"lease":0,"unknown":1}`},
	{path: "/v3/kv/range", body: `{"key":"YQ==","rangeEnd":"Yw==","limit":1,"sort_order":2,"sort_target":"KEY"}`},
	{path: "/v3/kv/range", body: `{"key":"YQ==","limit":1e1,"sort_order":"nonsense"}`},
	{path: "/v3/kv/range", body: `{"key":"YQ==","key":"YQ=="}`},
	{path: "/v3/kv/range", body: `{"key":"YQ==","serializable":"true"}`},
	{path: "/v3/kv/range", body: `{"key":"eno="}`},
	{path: "/v3/kv/range", body: `{"key":"!"}`},
	{path: "/v3/kv/range"},
	{path: "/v3/kv/range", body: `{"key":"YQ==","revision":"99999"}`},
	{path: "/v3/kv/put", body: `{"key":"YQ==","lease":"77"}`},
	{path: "/v3/kv/txn", body: `{"compare":[{"key":"YQ==","target":"CREATE","create_revision":0}],
		"success":[{"request_put":{"key":"YQ=="}}],"failure":[{"requestRange":{"key":"eno="}}]}`},

	{path: "/v3/lease/grant", body: `{"TTL":30,"ID":` + largeLease + `}`},
	{path: "/v3/lease/grant", body: `{"ttl":30}`, generated: "ID"},
	{path: "/v3/lease/keepalive", body: `{"ID":"` + largeLease + `"}`},
	{path: "/v3/lease/keepalive", body: `{"ID":"77"}{"ID":"78"}`},
	{path: "/v3/kv/lease/timetolive", body: `{"ID":"77"}`},

	{path: "/v3/lock/lock", body: `{"name":"bA==","lease":"` + largeLease + `"}`},
	{path: "/v3/lock/lock", body: `{"name":"bA==","lease":"` + largeLease + `"}`},
	{path: "/v3/lock/lock", body: `{"name":"bQ=="}`, generated: "key"},
	{path: "/v3/lock/lock", body: `{"name":"bg==","lease":"77"}`},
	{path: "/v3/election/leader", body: `{"name":"ZQ=="}`},
	{path: "/v3/election/campaign", body: `{"name":"ZQ==","lease":"` + largeLease + `","value":"dg=="}`},
	{path: "/v3/election/proclaim", body: `{"leader":{"name":"ZQ==","key":"ZS8x","rev":"1","lease":"1"},"value":"dg=="}`},
	{path: "/v3/election/resign", body: `{}`},
	{path: "/v3/election/observe", body: `{"name":"ZQ=="}`, stream: true, messages: 1},
	{path: "/v3/kv/lease/revoke", body: `{"ID":"` + largeLease + `"}`},

	{path: "/v3/kv/deleterange", body: keyRequest},
	{path: "/v3/watch", body: `{"create_request":{"key":"YQ==","start_revision":1}}`, stream: true, messages: 2},
	{path: "/v3/kv/compaction", body: `{"revision":3}`},
	{path: "/v3/watch", body: `{"create_request":{"key":"YQ==","start_revision":1}}`, stream: true, messages: 2},
	{path: "/v3/watch", body: `{"create_request":`, stream: true},

	{path: "/v3/cluster/member/list", body: `{}`},
	{path: "/v3/maintenance/status", body: `{}`},
	{path: "/v3/auth/status", body: `{}`},
	{path: "/v3/auth/authenticate", body: `{"name":"root","password":"x"}`},
	{path: "/v3/kv/range", body: `{"key":"eno="}`, token: "nonsense"},
	{path: "/v3/nothing", body: `{}`},
}

const (
	ownKeyRequest   = `{"key":"L2E="}` // the key "/a"
	ownWatchRequest = `{"create_request":` + ownKeyRequest + `}`
	loginRequest    = `{"name":"u","password":"x"}`
	badToken        = "abc.1"
)

// requestsWithUsers run in order on an empty store on which user "u" has the password "x" and may
// write the prefix "/".
var requestsWithUsers = []httpRequest{
	{path: "/v3/auth/authenticate", body: `{"name":"u","password":"y"}`},
	{path: "/v3/auth/authenticate", body: `{"name":"v","password":"y"}`},

	{path: "/v3/kv/range", body: ownKeyRequest},
	{path: "/v3/cluster/member/list", body: ownKeyRequest},
	{path: "/v3/maintenance/status", body: ownKeyRequest},
	{path: "/v3/maintenance/alarm", body: ownKeyRequest},
	{path: "/v3/auth/status", body: ownKeyRequest, unidentified: &userNameIsEmpty},
	{path: "/v3/lease/leases", body: ownKeyRequest},
	{path: "/v3/lease/grant", body: `{"TTL":9}`},
	{path: "/v3/lease/keepalive", body: `{"ID":9}`},
	{path: "/v3/watch", body: ownWatchRequest, stream: true, messages: 1, refused: true,
		unidentified: watchRefusal("InvalidArgument", "user name is empty")},
	{method: "GET", path: "/version"},
	{method: "GET", path: "/health"},

	{path: "/v3/kv/range", body: ownKeyRequest, token: badToken},
	{path: "/v3/watch", body: ownWatchRequest, token: badToken, stream: true, messages: 1, refused: true,
		unidentified: watchRefusal("Unauthenticated", "invalid auth token")},
	{path: "/v3/lease/keepalive", body: `{"ID":9}`, token: badToken},
	{path: "/v3/auth/authenticate", body: loginRequest, token: badToken},

	{path: "/v3/auth/authenticate", body: loginRequest},
	{path: "/v3/kv/range", body: ownKeyRequest, token: "TOKEN"},
	{path: "/v3/kv/range", body: ownKeyRequest, token: "Bearer TOKEN"},
	{path: "/v3/kv/range", body: keyRequest, token: "TOKEN"},
	{path: "/v3/maintenance/status", body: `{}`, token: "TOKEN"},
	{path: "/v3/kv/range", body: ownKeyRequest, token: "TOKEN", member: 1},
	{path: "/v3/kv/put", body: ownKeyRequest, token: "TOKEN"},
	{path: "/v3/watch", body: `{"create_request":{"key":"L2E=","start_revision":1}}`, token: "TOKEN", stream: true, messages: 2},
}

var userNameIsEmpty = httpResponse{
	Status:      http.StatusBadRequest,
	ContentType: "application/json",
	Messages:    []any{map[string]any{"code": 3.0, "message": "etcdserver: user name is empty"}},
}

// watchRefusal returns etcd's response to a watch without valid credentials, with an empty header.
func watchRefusal(code, text string) *httpResponse {
	result := map[string]any{
		"header":        map[string]any{},
		"watch_id":      "-1",
		"created":       true,
		"canceled":      true,
		"cancel_reason": "rpc error: code = " + code + " desc = etcdserver: " + text,
	}
	return &httpResponse{Status: http.StatusOK, ContentType: "application/json", Messages: []any{map[string]any{"result": result}}}
}

// memberNames are the names that package etcdcluster gives to its members.
var memberNames = []string{"m0", "m1", "m2"}

func TestHTTPResponsesMatchEtcd(t *testing.T) {
	theirs := startEtcdGateway(t)
	ours := arakoonGateway(t, harness.InitEtcdCluster(t, harness.EtcdOptions{Plaintext: true, Names: memberNames}))
	compareGateways(t, ours, theirs, requestsWithoutUsers)
}

func TestHTTPResponsesWithPasswordsMatchEtcd(t *testing.T) {
	for _, transport := range []string{"TLS", "plaintext"} {
		t.Run(transport, func(t *testing.T) {
			theirs := startEtcdGateway(t)
			theirs.addEtcdUsers(t)
			c := harness.InitEtcdCluster(t, harness.EtcdOptions{Plaintext: transport == "plaintext", Names: memberNames})
			if transport == "plaintext" {
				t.Setenv("ARAKOON_TOKEN_FILE", harness.Dir(t)+"/admin.token")
			}
			c.MustRun("user", "add", "admin")
			c.AddPasswordUser("u", "x", "write", "/")
			ours := arakoonGateway(t, c)
			compareGateways(t, ours, theirs, requestsWithUsers)
			for _, g := range []*gateway{theirs, ours} {
				g.checkWatchSeesLaterPut(t)
			}
		})
	}
}

func compareGateways(t *testing.T, ours, theirs *gateway, requests []httpRequest) {
	for _, r := range requests {
		want := theirs.send(t, r)
		if r.refused {
			want.Open = false
		}
		if r.unidentified != nil && strings.HasPrefix(ours.urls[0], "https:") {
			want = *r.unidentified
		}
		got := ours.send(t, r)
		assert.Equal(t, want, got, "etcd (expected) and Arakoon (actual) differ for %+v", r)
	}
	t.Logf("compared %d requests", len(requests))
}

// gateway is a client of the JSON gateway of one cluster. It has no client certificate.
type gateway struct {
	client *http.Client
	urls   []string
	token  string
}

func newGateway(t *testing.T, urls []string, roots *x509.CertPool) *gateway {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &gateway{client: &http.Client{Transport: transport}, urls: urls}
}

func startEtcdGateway(t *testing.T) *gateway {
	var urls []string
	for _, endpoint := range etcdcluster.Start(t, etcdcluster.Options{}).Endpoints() {
		urls = append(urls, "http://"+endpoint)
	}
	return newGateway(t, urls, nil)
}

func arakoonGateway(t *testing.T, c *harness.Operator) *gateway {
	roots := x509.NewCertPool()
	if path := c.Config().TLS.CA; path != "" {
		ca, err := os.ReadFile(path)
		require.NoError(t, err)
		require.True(t, roots.AppendCertsFromPEM(ca))
	}
	return newGateway(t, c.EtcdURLs(), roots)
}

func (g *gateway) addEtcdUsers(t *testing.T) {
	for _, r := range []httpRequest{
		{path: "/v3/auth/user/add", body: `{"name":"root","password":"x"}`},
		{path: "/v3/auth/role/add", body: `{"name":"root"}`},
		{path: "/v3/auth/user/grant", body: `{"user":"root","role":"root"}`},
		{path: "/v3/auth/user/add", body: loginRequest},
		{path: "/v3/auth/role/add", body: `{"name":"r"}`},
		{path: "/v3/auth/user/grant", body: `{"user":"u","role":"r"}`},
		{path: "/v3/auth/role/grant", body: `{"name":"r","perm":{"permType":"READWRITE","key":"Lw==","range_end":"MA=="}}`},
		{path: "/v3/auth/enable", body: `{}`},
	} {
		response := g.send(t, r)
		require.Equal(t, http.StatusOK, response.Status, "%+v: %+v", r, response)
	}
}

// checkWatchSeesLaterPut checks that a watch goes on after its request has ended and its user has
// logged in again.
func (g *gateway) checkWatchSeesLaterPut(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	watch, err := g.open(ctx, httpRequest{path: "/v3/watch", body: ownWatchRequest, token: "TOKEN"})
	require.NoError(t, err)
	defer watch.Body.Close()
	lines := bufio.NewReader(watch.Body)
	created, err := lines.ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, created, `"created"`)
	g.send(t, httpRequest{path: "/v3/auth/authenticate", body: loginRequest})
	g.send(t, httpRequest{path: "/v3/kv/put", body: ownKeyRequest, token: "TOKEN"})
	event, err := lines.ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, event, `"events"`)
}

func (g *gateway) open(ctx context.Context, r httpRequest) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, cmp.Or(r.method, "POST"), g.urls[r.member]+r.path, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	if r.token != "" {
		request.Header.Set("Authorization", strings.Replace(r.token, "TOKEN", g.token, 1))
	}
	return g.client.Do(request)
}

// quietTime is how long a stream is observed after its last expected message.
const quietTime = 500 * time.Millisecond

var errQuiet = errors.New("the stream is quiet")

// send sends a request and returns its response without the values that may differ.
func (g *gateway) send(t *testing.T, r httpRequest) (result httpResponse) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	deadline := time.AfterFunc(harness.Timeout, func() { cancel(errQuiet) })
	defer deadline.Stop()
	expectMore := func() {
		if r.stream && len(result.Messages) == r.messages {
			deadline.Reset(quietTime)
		}
	}
	expectMore()
	response, err := g.open(ctx, r)
	if err == nil {
		defer response.Body.Close()
		result.Status = response.StatusCode
		result.ContentType = response.Header.Get("Content-Type")
		for lines := bufio.NewReader(response.Body); err == nil; {
			var line string
			line, err = lines.ReadString('\n')
			// The server's reaction to the cancellation may still arrive, and is not compared.
			if line != "" && ctx.Err() == nil {
				result.Messages = append(result.Messages, g.parse(r, line))
				expectMore()
			}
		}
	}
	result.Open = r.stream && errors.Is(context.Cause(ctx), errQuiet)
	if !result.Open {
		require.ErrorIs(t, err, io.EOF, "%s: %+v", g.urls[r.member], r)
	}
	return result
}

// parse returns a line as a JSON value without its variable fields, or as a string if it is not JSON.
func (g *gateway) parse(r httpRequest, line string) any {
	// The protobuf library varies this space in its errors from one binary to the next.
	line = strings.ReplaceAll(line, "proto:\u00a0", "proto: ")
	var value map[string]any
	if json.Unmarshal([]byte(line), &value) != nil {
		return line
	}
	if token, ok := value["token"].(string); ok {
		g.token = token
	}
	mask(value, slices.Concat(variableFields, variableFieldsByPath[r.path], []string{r.generated}))
	// Each store lists the members in an order of its own, which for etcd follows from their IDs.
	if members, ok := value["members"].([]any); ok {
		slices.SortFunc(members, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return value
}

// mask replaces the values of the named fields with the names of their types, at any depth.
func mask(value any, fields []string) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			mask(element, fields)
		}
	case map[string]any:
		for name, field := range value {
			if slices.Contains(fields, name) {
				value[name] = fmt.Sprintf("%T", field)
			} else {
				mask(field, fields)
			}
		}
	}
}
