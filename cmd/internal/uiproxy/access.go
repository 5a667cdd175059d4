package uiproxy

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// Config holds the settings of a Proxy. Its functions must be safe for concurrent use.
type Config struct {
	Address string // the loopback address on which the proxy is served, as IP:PORT
	Home    string // the node whose status page a browser sees first
	// Nodes returns the names of the cluster's nodes.
	Nodes func() []string
	// Get sends a GET request to a node's admin port. It returns an error only if there is no response.
	Get func(ctx context.Context, node, path string) (*http.Response, error)
	// Timeout limits the wait for one node to begin its response.
	Timeout time.Duration
	// SignedIn is called after a browser has used the link. Its argument is the next link.
	SignedIn func(nextLink string)
}

// Proxy is the http.Handler of the local proxy.
type Proxy struct {
	cfg     Config
	session string // first element of every page's path
	cookie  string

	mu    sync.Mutex
	token string // signs in one browser, and is then replaced
}

const (
	signInPath = "/sign-in"
	cookieName = "arakoon-ui"
)

// New returns a Proxy with new secrets.
func New(cfg Config) *Proxy {
	return &Proxy{cfg: cfg, session: rand.Text(), cookie: rand.Text(), token: rand.Text()}
}

// Link returns the URL that signs in the next browser. It works once, and must be kept secret.
func (p *Proxy) Link() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return "http://" + p.cfg.Address + signInPath + "?token=" + p.token
}

// ServeHTTP implements http.Handler.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", admin.ContentSecurityPolicy)
	h.Set("Referrer-Policy", "no-referrer") // the path is secret
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")

	origin := r.Header.Get("Origin")
	session, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case r.Host != p.cfg.Address:
		refuse(w, http.StatusForbidden, "This proxy serves only the address "+p.cfg.Address+".")
	case r.Method != http.MethodGet:
		h.Set("Allow", http.MethodGet)
		refuse(w, http.StatusMethodNotAllowed, "This proxy forwards only GET requests.")
	case origin != "" && origin != "http://"+p.cfg.Address:
		refuse(w, http.StatusForbidden, msgCrossOrigin)
	case r.URL.Path == signInPath:
		// Browsers mark this request as cross-site if it comes from the file that OpenBrowser writes.
		p.signIn(w, r)
	case !slices.Contains([]string{"", "none", "same-origin"}, r.Header.Get("Sec-Fetch-Site")):
		refuse(w, http.StatusForbidden, msgCrossOrigin)
	case !equalSecrets(session, p.session) || !p.hasCookie(r):
		refuse(w, http.StatusForbidden, "This browser is not signed in."+msgUseLink)
	default:
		p.forward(w, r, rest)
	}
}

const (
	msgCrossOrigin = "This proxy refuses requests from other web pages."
	msgUseLink     = " Open the latest link that arakoon status --web has printed."
)

func equalSecrets(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// hasCookie checks every cookie with the session's name, because a server on another port can set
// more of them.
func (p *Proxy) hasCookie(r *http.Request) bool {
	return slices.ContainsFunc(r.CookiesNamed(cookieName), func(c *http.Cookie) bool { return equalSecrets(c.Value, p.cookie) })
}

// signIn exchanges the one-time token for the session.
func (p *Proxy) signIn(w http.ResponseWriter, r *http.Request) {
	// A browser may load a pasted link in advance and then discard the result.
	if r.Header.Get("Sec-Purpose") != "" {
		refuse(w, http.StatusServiceUnavailable, "This link cannot be loaded in advance.")
		return
	}
	if !p.redeem(r.URL.Query().Get("token")) {
		refuse(w, http.StatusForbidden, "This link is wrong or has already been used."+msgUseLink)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: cookieName, Value: p.cookie, Path: "/" + p.session + "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
	// An HTTP redirect would continue the cross-site navigation, in which the browser withholds the
	// cookie. A page that refreshes itself begins a navigation from the proxy's own origin.
	writeHTML(w, http.StatusOK, "redirect", p.pathOf(p.cfg.Home))
	p.cfg.SignedIn(p.Link())
}

// redeem reports whether token is the current one-time token, and replaces it if so.
func (p *Proxy) redeem(token string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !equalSecrets(token, p.token) {
		return false
	}
	p.token = rand.Text()
	return true
}

// pathOf returns the path of a node's status page.
func (p *Proxy) pathOf(node string) string { return "/" + p.session + "/" + url.PathEscape(node) + "/" }
