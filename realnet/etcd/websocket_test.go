package etcd

import (
	"context"
	"encoding/json"
	"net"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"
)

func testWebSockets(t *testing.T, c *cluster) {
	call := func(path, request string) *websocket.Conn {
		dial := func(context.Context, string, string) (net.Conn, error) { return c.dialWeb(0, "root").Conn, nil }
		socket, _, err := (&websocket.Dialer{NetDialContext: dial}).Dial("ws://n0"+path, nil)
		require.NoError(t, err)
		require.NoError(t, socket.WriteMessage(websocket.TextMessage, []byte(request)))
		return socket
	}
	next := func(socket *websocket.Conn) string {
		_, message, err := socket.ReadMessage()
		require.NoError(t, err)
		require.True(t, json.Valid(message), "a message must hold exactly one response")
		return string(message)
	}
	watch := call("/v3/watch", watchJSON)
	require.Contains(t, next(watch), `"created":true`)
	for _, size := range []int{1, 300_000} {
		put := call("/v3/kv/put", putJSON(size))
		require.Contains(t, next(put), `"revision"`)
		_, _, err := put.ReadMessage()
		require.True(t, websocket.IsCloseError(err, websocket.CloseNormalClosure), err)
		require.Greater(t, len(next(watch)), size)
	}
	require.NoError(t, watch.WriteMessage(websocket.TextMessage, []byte(`{"cancel_request":{}}`)))
	require.Contains(t, next(watch), `"canceled":true`)
	require.Contains(t, next(call("/v3/kv/put", putJSON(2<<20))), "larger than max")
	require.Contains(t, next(call("/v3/kv/put", `{"key":`)), `"code":3`)
	require.Contains(t, next(call("/v3/nothing", "{}")), `"code":5`)
	call("/v3/watch", putJSON(100_000)[:100_000]) // TestHTTP checks that leaving releases the claim
}
