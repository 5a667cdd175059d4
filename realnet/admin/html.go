package admin

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/admin/internal/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/keylist"
)

//go:embed pages
var pageFiles embed.FS

// templates are the pages for people. Each is complete in itself: it loads nothing, and has no script.
var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"words":     func(s string) string { return strings.ReplaceAll(s, "_", " ") },
	"duration":  diagnosis.Duration,
	"seconds":   func(n int64) string { return diagnosis.Duration(time.Duration(n) * time.Second) },
	"eta":       func(seconds float64) string { return diagnosis.Duration(time.Duration(seconds) * time.Second) },
	"bytes":     diagnosis.Bytes,
	"size":      func(n int64) string { return diagnosis.Bytes(uint64(n)) },
	"printable": keylist.Printable,
}).ParseFS(pageFiles, "pages/*"))

const contentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'"

// render executes a template. An error is a mistake in the template, and ends the page.
func render(name string, data any) []byte {
	var b bytes.Buffer
	if err := templates.ExecuteTemplate(&b, name, data); err != nil {
		fmt.Fprintf(&b, "<p>%s", template.HTMLEscapeString(err.Error()))
	}
	return b.Bytes()
}

func writePage(w http.ResponseWriter, code int, page []byte) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = w.Write(page) // an error means that nobody reads it
}
