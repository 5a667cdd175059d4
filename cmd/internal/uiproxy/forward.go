package uiproxy

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// pages lists the paths that the proxy forwards, without their leading slash. The value is true if
// another node may stand in for a node that does not respond. That is not allowed for the formats
// in which the proxy cannot point out the substitution.
var pages = map[string]bool{
	"": true, "internals": true, "keys": true, "key": true, "top": true,
	"statusz": false, "metrics": false, "readyz": false, "livez": false,
}

//go:embed pages.html
var pageTemplates string

var templates = template.Must(template.New("").Parse(pageTemplates))

func writeHTML(w http.ResponseWriter, code int, name string, data any) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(code)
	_ = templates.ExecuteTemplate(w, name, data) // fails only if the browser has disconnected
}

func refuse(w http.ResponseWriter, code int, reason string) { writeHTML(w, code, "refusal", reason) }

// forward serves a request of a browser that is signed in. The path has the form NODE/PAGE.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, path string) {
	chosen, page, hasPage := strings.Cut(path, "/")
	mayFailOver, allowed := pages[page]
	if !hasPage || !allowed {
		refuse(w, http.StatusNotFound, "This proxy forwards only the status pages and the key browser.")
		return
	}
	var query string
	if values := r.URL.Query(); len(values) > 0 {
		query = "?" + values.Encode()
	}
	nodes := p.cfg.Nodes()
	candidates := []string{chosen}
	if mayFailOver {
		candidates = Prefer(nodes, chosen)
	}
	var failures []error
	for _, node := range candidates {
		resp, err := p.get(r.Context(), node, "/"+page+query)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		bar := nodeBar{Serving: node}
		if node != chosen {
			bar.Failure = failures[0]
		}
		for _, name := range nodes {
			bar.Links = append(bar.Links, nodeLink{name, p.pathOf(name) + page + query})
		}
		copyResponse(w, resp, bar)
		return
	}
	writeHTML(w, http.StatusBadGateway, "unreachable", failures)
}

// Prefer returns first, followed by the other nodes.
func Prefer(nodes []string, first string) []string {
	others := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return name == first })
	return append([]string{first}, others...)
}

// get is like Config.Get, but applies Config.Timeout. The timeout does not apply to the body, which
// can be large. The request ends with ctx at the latest.
func (p *Proxy) get(ctx context.Context, node, path string) (*http.Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(p.cfg.Timeout, cancel)
	resp, err := p.cfg.Get(ctx, node, path)
	if timer.Stop() {
		return resp, err
	}
	if err == nil {
		_ = resp.Body.Close() // the response is discarded
	}
	return nil, fmt.Errorf("node %s: no response within %v", node, p.cfg.Timeout)
}

// A nodeBar is the list of nodes that the proxy inserts at the top of each HTML page.
type nodeBar struct {
	Links   []nodeLink // the same page on every node
	Serving string     // the node that has responded
	Failure error      // why the chosen node is not the one that has responded, or nil
}

type nodeLink struct{ Name, Path string }

// maxHeadBytes is the part of a page in which the proxy looks for the beginning of the body.
const maxHeadBytes = 32 << 10

// copyResponse sends a node's response to the browser, and closes its body. It omits most headers,
// so that a node cannot set cookies, ask for a password, or relax the proxy's security policy.
func copyResponse(w http.ResponseWriter, resp *http.Response, bar nodeBar) {
	defer func() { _ = resp.Body.Close() }() // read errors are handled below
	for _, name := range []string{"Content-Type", "Content-Disposition"} {
		if value := resp.Header.Get(name); value != "" {
			w.Header().Set(name, value)
		}
	}
	w.WriteHeader(resp.StatusCode)
	var err error
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		err = copyPage(w, resp.Body, bar)
	} else {
		_, err = io.Copy(w, resp.Body)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // otherwise a partial value would look complete
	}
}

// copyPage copies an HTML page, and inserts the bar at the beginning of its body.
func copyPage(w io.Writer, page io.Reader, bar nodeBar) error {
	const bodyTag = "<body>"
	buffered := bufio.NewReaderSize(page, maxHeadBytes)
	head, err := buffered.Peek(maxHeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if at := bytes.Index(head, []byte(bodyTag)); at >= 0 {
		if _, err := io.CopyN(w, buffered, int64(at+len(bodyTag))); err != nil {
			return err
		}
	}
	if err := templates.ExecuteTemplate(w, "nodes", bar); err != nil {
		return err
	}
	_, err = io.Copy(w, buffered)
	return err
}
