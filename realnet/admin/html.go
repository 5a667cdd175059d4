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

// templates holds the HTML pages. Each page is self-contained and uses no external resources or
// scripts.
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

// render executes the named template. An error indicates a bug in the template, and is appended to
// the partial output.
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
	_, _ = w.Write(page) // fails only if the client has disconnected
}
