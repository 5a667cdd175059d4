package uiproxy

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const address = "127.0.0.1:7000"

// fixture is a Proxy for the nodes a, b and c, and a browser.
type fixture struct {
	*Proxy
	down, hanging string // names of the nodes that refuse connections or never respond
	forwarded     []string
	nextLink      string

	home   string // URL of the first page after signing in
	cookie *http.Cookie
}

func newFixture() *fixture {
	f := &fixture{}
	f.Proxy = New(Config{Address: address, Home: "b", Timeout: time.Minute, Get: f.node,
		Nodes:    func() []string { return []string{"a", "b", "c"} },
		SignedIn: func(link string) { f.nextLink = link }})
	return f
}

func (f *fixture) node(ctx context.Context, node, path string) (*http.Response, error) {
	if strings.Contains(f.down, node) {
		return nil, errors.New(node + " refuses <connections>")
	}
	if strings.Contains(f.hanging, node) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	f.forwarded = append(f.forwarded, node+path)
	header := http.Header{"Content-Type": {"text/html"}, "Set-Cookie": {"a=b"}, "Content-Security-Policy": {"default-src *"}}
	body := io.Reader(strings.NewReader("<html><body>page of " + node))
	if strings.Contains(path, "broken") {
		body = io.MultiReader(body, iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(body)}, nil
}

// request sends the browser's cookie, if it has one, and the given names and values of headers.
func (f *fixture) request(method, url string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, url, nil)
	if f.cookie != nil {
		r.AddCookie(f.cookie)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return w
}

func (f *fixture) open(url string, headers ...string) *httptest.ResponseRecorder {
	return f.request(http.MethodGet, url, headers...)
}

func signedIn(t *testing.T) *fixture {
	f := newFixture()
	w := f.open(f.Link(), "Sec-Fetch-Site", "cross-site")
	require.Equal(t, http.StatusOK, w.Code)
	f.cookie = w.Result().Cookies()[0]
	f.home = "http://" + address + regexp.MustCompile(`url=([^"]*)`).FindStringSubmatch(w.Body.String())[1]
	return f
}

func TestSignIn_ALinkWorksOnce(t *testing.T) {
	f := newFixture()
	link := f.Link()
	for _, w := range []*httptest.ResponseRecorder{
		f.open("http://" + address + signInPath),
		f.open(link + "X"),
		f.open(link, "Sec-Purpose", "prefetch;prerender"),
		f.open(link, "Origin", "http://evil.example"),
		f.open(strings.Replace(link, "127.0.0.1", "evil.example", 1)),
		f.request(http.MethodHead, link),
	} {
		require.GreaterOrEqual(t, w.Code, http.StatusBadRequest)
		require.Empty(t, w.Result().Cookies())
		require.NotContains(t, w.Body.String(), f.session)
	}
	require.Equal(t, http.StatusOK, f.open(link).Code)
	require.Equal(t, http.StatusForbidden, f.open(link).Code)
	require.Equal(t, http.StatusOK, f.open(f.nextLink).Code)
}

func TestSession_NeedsBothThePathAndTheCookie(t *testing.T) {
	f := signedIn(t)
	require.Equal(t, "/"+f.session+"/", f.cookie.Path, "a server on another port must not receive the cookie")
	require.True(t, f.cookie.HttpOnly)
	require.Equal(t, http.SameSiteStrictMode, f.cookie.SameSite)
	for _, w := range []*httptest.ResponseRecorder{
		f.open("http://" + address + "/"),
		f.open(strings.Replace(f.home, f.session, "guess", 1)),
		f.open(f.home, "Cookie", ""),
		f.open(f.home, "Cookie", cookieName+"="+f.session),
	} {
		require.Equal(t, http.StatusForbidden, w.Code)
		require.NotContains(t, w.Body.String(), f.session)
	}
	require.Empty(t, f.forwarded)
	require.Equal(t, http.StatusOK, f.open(f.home, "Cookie", cookieName+"=planted; "+cookieName+"="+f.cookie.Value).Code)
}

func TestProxy_RefusesOtherOrigins(t *testing.T) {
	f := signedIn(t)
	for _, host := range []string{"evil.example:7000", "localhost:7000", "127.0.0.1:7001"} {
		require.Equal(t, http.StatusForbidden, f.open(strings.Replace(f.home, address, host, 1)).Code, host)
	}
	for _, header := range [][]string{{"Origin", "http://127.0.0.1:7001"}, {"Origin", "null"}, {"Sec-Fetch-Site", "same-site"}, {"Sec-Fetch-Site", "cross-site"}} {
		require.Equal(t, http.StatusForbidden, f.open(f.home, header...).Code, header)
	}
	require.Empty(t, f.forwarded)
	require.Equal(t, http.StatusOK, f.open(f.home, "Sec-Fetch-Site", "none").Code)
	require.Equal(t, http.StatusOK, f.open(f.home, "Sec-Fetch-Site", "same-origin", "Origin", "http://"+address).Code)
}

func TestProxy_ForwardsOnlyGetRequestsForPages(t *testing.T) {
	f := signedIn(t)
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodOptions} {
		require.Equal(t, http.StatusMethodNotAllowed, f.request(method, f.home).Code)
	}
	for _, page := range []string{"backup", "members", "watch", "debug/pprof/", "keys/../debug/pprof/", "keys%2f..%2fbackup", "keys%3f", "/keys"} {
		require.Equal(t, http.StatusNotFound, f.open(f.home+page).Code, page)
	}
	require.Empty(t, f.forwarded)

	w := f.open(f.home + "keys?prefix=%ff%23")
	require.Equal(t, []string{"b/keys?prefix=%FF%23"}, f.forwarded)
	require.Regexp(t, `(?s)^<html><body>\s*<nav.*/c/keys\?prefix=%FF%23">c</a></nav>\s*page of b$`, w.Body.String())
	require.Empty(t, w.Result().Cookies())
	require.Equal(t, []string{admin.ContentSecurityPolicy}, w.Header().Values("Content-Security-Policy"))
	require.Equal(t, "no-referrer", w.Header().Get("Referrer-Policy"))
	require.PanicsWithValue(t, http.ErrAbortHandler, func() { f.open(f.home + "key?key=broken") })
}

func TestProxy_FallsBackToAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := signedIn(t)
		f.down = "b"
		f.hanging = "a"
		require.Regexp(t, `comes from c.*b refuses &lt;connections&gt;.*page of c`, f.open(f.home).Body.String())
		require.Equal(t, http.StatusBadGateway, f.open(f.home+"readyz").Code, "the readiness of c must not pass for that of b")

		f.down = "bc"
		w := f.open(f.home)
		require.Equal(t, http.StatusBadGateway, w.Code)
		require.Regexp(t, `(?s)refresh.*b refuses.*node a: no response within.*c refuses`, w.Body.String())

		f.down = ""
		require.NotContains(t, f.open(f.home).Body.String(), "comes from")
	})
}

func TestOpenBrowser_KeepsTheLinkOutOfTheCommandLine(t *testing.T) {
	script := filepath.Join(t.TempDir(), "browser")
	require.NoError(t, os.WriteFile(script, []byte(`echo "$@" > "$0.tmp" && mv "$0.tmp" "$0.arguments"`), 0o600))
	t.Setenv("BROWSER", "sh "+script)
	link := newFixture().Link()
	remove, err := OpenBrowser(link)
	require.NoError(t, err)
	var arguments []byte
	nettest.Eventually(t, "the browser has started", func() bool {
		arguments, err = os.ReadFile(script + ".arguments")
		return err == nil
	})
	file, isFile := strings.CutPrefix(strings.TrimSpace(string(arguments)), "file://")
	require.True(t, isFile, "%s", arguments)
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(page), "url="+link)
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, fs.FileMode(0o600), info.Mode())
	remove()
	require.NoFileExists(t, file)
}
