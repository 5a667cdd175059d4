package admin

import (
	_ "embed"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

//go:embed status.html
var statusText string

// statusHTML is the page for people: complete in itself, it loads nothing.
var statusHTML = template.Must(template.New("status").Funcs(template.FuncMap{
	"words": func(s string) string { return strings.ReplaceAll(s, "_", " ") },
	"up":    func(seconds int64) string { return (time.Duration(seconds) * time.Second).String() },
	"eta": func(seconds float64) string {
		return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
	},
	"mib":  func(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) },
	"mibu": func(bytes uint64) string { return fmt.Sprintf("%d MiB", bytes>>20) },
	"sorted": func(m map[string]uint64) []namedCount {
		var list []namedCount
		for _, name := range slices.Sorted(maps.Keys(m)) {
			list = append(list, namedCount{name, m[name]})
		}
		return list
	},
}).Parse(statusText))

type namedCount struct {
	Name  string
	Value uint64
}

// statusData is what the page shows.
type statusData struct {
	StatusPage
	Checks []CheckResult
	Ready  bool
}

// index shows the status page.
func (s *Server) index(w http.ResponseWriter, _ *http.Request) {
	d := statusData{StatusPage: s.BriefPage()}
	d.Checks, d.Ready = s.Ready(false, nil)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
	_ = statusHTML.Execute(w, d) // an error means that nobody reads it
}
