package pictures

import (
	"context"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
)

// window is how a page is looked at.
type window struct {
	width  int    // in CSS pixels
	scheme string // light or dark
}

var (
	wideLight, wideDark     = window{1088, "light"}, window{1088, "dark"}
	narrowLight, narrowDark = window{360, "light"}, window{360, "dark"}
	windows                 = []window{wideLight, wideDark, narrowLight, narrowDark}
)

// Of a picture in the documents.
const (
	maxHeight = 900 // pixels
	maxBytes  = 100_000
)

// page is a node's answer in a scene.
type page struct {
	scene
	header http.Header
	body   []byte
}

func fetch(ctx context.Context, url string) (*page, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, resp.Status)
	}
	return &page{header: resp.Header, body: body}, err
}

var (
	heading = regexp.MustCompile(`(?s)<h1>.*</h1>`)
	tag     = regexp.MustCompile(`<[^>]*>`)
	refresh = regexp.MustCompile(`<meta http-equiv="refresh"[^>]*>`)
)

// firstLine returns the text of the page's heading; "" if it has none.
func (p *page) firstLine() string {
	return html.UnescapeString(string(tag.ReplaceAll(heading.Find(p.body), nil)))
}

// ServeHTTP repeats the node's answer, less the refresh, which could come in the middle of a picture.
func (p *page) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	maps.Copy(w.Header(), p.header)
	w.Header().Del("Content-Length")
	_, _ = w.Write(refresh.ReplaceAll(p.body, nil)) // the browser reports what is missing
}

// show checks the page in each window, and writes the pictures that are wanted.
func (p *page) show(b *browser, o options) error {
	server := httptest.NewServer(p)
	defer server.Close()
	for _, w := range windows {
		l, err := b.open(server.URL, w)
		if err == nil && l.Width > w.width {
			err = fmt.Errorf("the page is %d pixels wide", l.Width)
		}
		if err == nil {
			err = p.save(b, o, w, l)
		}
		if err != nil {
			return fmt.Errorf("in window %v: %w", w, err)
		}
	}
	return nil
}

// save writes the whole page if all are wanted, and its upper part if the documents show that.
func (p *page) save(b *browser, o options, w window, l layout) error {
	if o.all != "" {
		if err := savePicture(b, o.all, fmt.Sprintf("%s-%d-%s.png", p.name, w.width, w.scheme), l.Width, l.Height); err != nil {
			return err
		}
	}
	if name := p.pictures[w]; name != "" {
		return savePicture(b, o.out, name, l.Width, min(l.Details, maxHeight))
	}
	return nil
}

func savePicture(b *browser, dir, name string, width, height int) error {
	picture, err := b.screenshot(width, height)
	if err == nil {
		picture, err = shrink(picture)
	}
	if err != nil {
		return err
	}
	if height <= maxHeight && len(picture) > maxBytes {
		return fmt.Errorf("%s has %d bytes, more than %d", name, len(picture), maxBytes)
	}
	return writeFile(dir, name, picture)
}
