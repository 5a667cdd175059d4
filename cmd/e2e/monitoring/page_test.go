//go:build e2e && linux

package monitoring

import (
	"html"
	"io"
	"maps"
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// page is a saved response of a node's admin port.
type page struct {
	header http.Header
	body   []byte
}

func fetchPage(t *testing.T, url string) *page {
	web := http.Client{Timeout: harness.Timeout}
	resp, err := web.Get(url)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode, url)
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return &page{header: resp.Header, body: body}
}

var (
	headingElement = regexp.MustCompile(`(?s)<h1>.*</h1>`)
	refreshElement = regexp.MustCompile(`<meta http-equiv="refresh"[^>]*>`)
	htmlTag        = regexp.MustCompile(`<[^>]*>`)
)

// headline returns the text of the page's heading, or "" if it has none.
func (p *page) headline() string {
	return html.UnescapeString(string(htmlTag.ReplaceAll(headingElement.Find(p.body), nil)))
}

// ServeHTTP repeats the node's response with its headers. It removes the automatic refresh, which
// could interrupt a screenshot.
func (p *page) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	maps.Copy(w.Header(), p.header)
	w.Header().Del("Content-Length")
	_, _ = w.Write(refreshElement.ReplaceAll(p.body, nil)) // The browser logs an incomplete response.
}
