package admin

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/keylist"
)

//go:embed pages
var pageFiles embed.FS

// templates returns the HTML pages. Each page is self-contained and uses no external resources or
// scripts. Links are relative, because "arakoon status --web" serves the pages below a path of its own.
//
// The pages are parsed on first use, because otherwise every command would start 4 ms later.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(templateFuncs).ParseFS(pageFiles, "pages/*"))
})

var templateFuncs = template.FuncMap{
	"words":     func(s string) string { return strings.ReplaceAll(s, "_", " ") },
	"duration":  diagnosis.Duration,
	"seconds":   func(n int64) string { return diagnosis.Duration(time.Duration(n) * time.Second) },
	"eta":       func(seconds float64) string { return diagnosis.Duration(time.Duration(seconds) * time.Second) },
	"bytes":     diagnosis.Bytes,
	"size":      func(n int64) string { return diagnosis.Bytes(uint64(n)) },
	"rate":      func(bytes float64) string { return diagnosis.Bytes(uint64(bytes)) },
	"percent":   func(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) },
	"printable": keylist.Printable,
	"escape":    keylist.Escape,
}

// ContentSecurityPolicy is sent with every HTML page. It forbids scripts and external resources.
const ContentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'"

const htmlType = "text/html; charset=utf-8"

// execute writes the output of the named template. An error indicates a bug in the template or a
// client that has disconnected, and is appended to the partial output.
func execute(w io.Writer, name string, data any) {
	if err := templates().ExecuteTemplate(w, name, data); err != nil {
		fmt.Fprintf(w, "<p>%s", template.HTMLEscapeString(err.Error()))
	}
}

// render returns the output of the named template.
func render(name string, data any) []byte {
	var b bytes.Buffer
	execute(&b, name, data)
	return b.Bytes()
}

// writeHeader begins a response that is meant for a browser.
func writeHeader(w http.ResponseWriter, code int, contentType string) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Security-Policy", ContentSecurityPolicy)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Referrer-Policy", "no-referrer") // a second URL with a long key could exceed maxHeaderBytes
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
}

func writePage(w http.ResponseWriter, code int, page []byte) {
	writeHeader(w, code, htmlType)
	_, _ = w.Write(page) // fails only if the client has disconnected
}
