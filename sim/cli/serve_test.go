package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestServeRefusesOtherOriginsAndHostNames(t *testing.T) {
	handler := ownPageOnly(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, c := range []struct {
		host, origin string
		status       int
	}{
		{"127.0.0.1:8000", "", http.StatusOK},
		{"localhost:9000", "http://localhost:9000", http.StatusOK},
		{"127.0.0.1:8000", "http://127.0.0.1:8001", http.StatusForbidden},
		{"127.0.0.1:8000", "https://example.com", http.StatusForbidden},
		{"127.0.0.1:8000", "null", http.StatusForbidden},
		{"example.com:8000", "http://example.com:8000", http.StatusForbidden},
		{"localhost.example.com", "", http.StatusForbidden},
	} {
		request := httptest.NewRequest(http.MethodPost, "http://"+c.host+"/run", nil)
		request.Header.Set("Origin", c.origin)
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		require.Equal(t, c.status, response.Code, c)
	}
}

func TestServeRejectsFlagsWithoutEffect(t *testing.T) {
	for _, line := range []string{"show 7 --port 80", "show 7 --serve --html x", "show 7 --serve --from 1s"} {
		code, _, errs := call(t, strings.Fields(line)...)
		require.Equal(t, exitUsage, code, line)
		require.Contains(t, errs, "--serve")
	}
}
