package gateway

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

// These tests check the assumptions about grpc-gateway and the code that etcd generates with it.

func (p port) text(response *http.Response) string {
	body, err := io.ReadAll(response.Body)
	require.NoError(p.t, err)
	return string(body)
}

// The generated code accepts an empty body for any method, and passes the context of the HTTP request
// on to the client. gatewayClient finds the call, and thus the real body, in that context.
func TestGeneratedCode_CallsTheClientWithoutABody(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	require.JSONEq(t, `{"prev_kv":{"key":"aw=="}}`, p.text(p.post("/v3/kv/put", `{"key":"aw=="}`)),
		"the generated gateway no longer calls gatewayClient for an empty body, so newAPI cannot hide the body from it")
}

// The generated code writes the small responses and jsonWriter the large ones. A client must not see
// a difference, so jsonWriter repeats the content type, and the wrapper around each message of a stream.
func TestGeneratedCode_FormatsResponsesLikeJSONWriter(t *testing.T) {
	t.Parallel()
	const broken = "the generated gateway and jsonWriter format %s differently (%d bytes): " +
		"adapt jsonWriter.begin, resultPrefix and resultSuffix"
	p := newPort(t)
	for _, size := range []int{1, 2 * transport.FreeBytes} {
		request := fmt.Sprintf(`{"limit":%[1]d,"create_request":{"start_revision":%[1]d}}`, size)
		entry := `{"value":"` + base64.StdEncoding.EncodeToString(make([]byte, size)) + `"}`
		for path, want := range map[string]string{
			"/v3/kv/range": `{"kvs":[` + entry + `]}`,
			"/v3/watch":    resultPrefix + `{"events":[{"kv":` + entry + `}]}` + resultSuffix,
		} {
			response := p.post(path, request)
			require.Equal(t, "application/json", response.Header.Get("Content-Type"), broken, path, size)
			got := strings.ReplaceAll(p.text(response), " ", "") // protojson adds spaces at random
			require.Equal(t, want, got, broken, path, size)
		}
	}
	p.AwaitAllReleased()
}
