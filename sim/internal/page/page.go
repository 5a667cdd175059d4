// Package page draws a simulated run as one web page that needs nothing beside it.
package page

import (
	"embed"
	"encoding/json"
	"html"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

//go:embed assets
var assets embed.FS

// Data is what the page shows, as its script reads it. Times are ns since the run began.
type Data struct {
	Title     string               `json:"title"`
	Commit    string               `json:"commit"`
	Replay    string               `json:"replay"` // the command that has the run again
	Options   string               `json:"options"`
	Lease     int64                `json:"lease"`
	Failure   *Failure             `json:"failure"` // nil: none
	Also      []Failure            `json:"also"`    // never nil
	Decisions []Decision           `json:"decisions"`
	Timeline  *timeline.Timeline   `json:"timeline"`
	Failed    []timeline.Call      `json:"failed"` // the calls that contradict each other
	Disputed  []timeline.HeldValue `json:"disputed"`
}

// Failure is what a check has found, and what that means.
type Failure struct {
	Check       string `json:"check"`
	At          int64  `json:"at"`
	Text        string `json:"text"`
	Explanation string `json:"means"`
}

// Decision is an injected fault or delay, in words.
type Decision struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// Render returns the page. history is porcupine's page of a history that has no order, or empty.
func Render(data *Data, history string) ([]byte, error) {
	text, err := json.Marshal(data) // escapes <, > and &: nothing in it ends the script
	if err != nil {
		return nil, err
	}
	if history != "" {
		history = `<iframe id="history" title="the history that has no order" srcdoc="` + html.EscapeString(history) + `"></iframe>`
	}
	parts := strings.NewReplacer("{{TITLE}}", html.EscapeString(data.Title), "{{DATA}}", string(text), "{{PICTURE}}", history,
		"{{STYLE}}", asset("page.css"), "{{SCRIPT}}", asset("page.js"), "{{DRAW}}", asset("draw.js"), "{{MARKS}}", asset("marks.js"))
	return []byte(parts.Replace(asset("page.html"))), nil
}

func asset(name string) string {
	text, err := assets.ReadFile("assets/" + name)
	if err != nil {
		panic(err) // it is in the binary
	}
	return string(text)
}
