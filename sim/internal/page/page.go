// Package page renders a simulated run as a self-contained HTML page.
//
// By default, the page shows the protocol messages and the state of each node, for developers of
// the consensus core. If [Data.Program] is set, it shows the calls of a user's program instead.
// If [Data.Editor] is set, it also animates the cluster and lets the reader edit the faults.
// [RenderVisit] renders a simpler page for visitors of the static site.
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

// Data is the content of a page, which is embedded as JSON for the page's script. Times are in
// nanoseconds since the start of the run.
type Data struct {
	Title     string               `json:"title"`
	Commit    string               `json:"commit"`
	Replay    string               `json:"replay"` // command that replays the run
	Options   string               `json:"options"`
	Lease     int64                `json:"lease"`
	Failure   *Failure             `json:"failure"`       // nil if the run passed
	Also      []Failure            `json:"laterFailures"` // later failures, never nil
	Decisions []Decision           `json:"decisions"`
	Timeline  *timeline.Timeline   `json:"timeline"`
	Failed    []timeline.Call      `json:"failed"` // calls that cannot be linearized
	Disputed  []timeline.HeldValue `json:"disputed"`

	// Incomplete is true if a step or a fault did not run, so that the run does not pass.
	Incomplete bool `json:"incomplete"`

	// Program reports whether the run tests a user's program. If so, the main panel is a table of
	// Timeline.Calls, and protocol details are hidden until the reader asks for them. Decisions
	// lists the injected faults. The page derives elections and restarts from Timeline.Tracks.
	Program bool `json:"program,omitempty"`

	// Editor is nil unless the page has a simulator that can run its edits.
	Editor *Editor `json:"editor,omitempty"`
}

// Failure describes a failed check and explains its meaning. The first line of Text is the headline
// of the page. The rest of Text and the general Explanation appear below it in smaller type.
type Failure struct {
	Check       string `json:"check"`
	At          int64  `json:"at"`
	Text        string `json:"text"`
	Explanation string `json:"explanation"`
}

// Decision describes an injected fault or delay.
type Decision struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// Render returns the HTML page for data. history is Porcupine's HTML visualization of a
// non-linearizable history, or empty if there is none.
func Render(data *Data, history string) ([]byte, error) {
	// Marshal escapes <, > and &, so the data cannot close the script element.
	text, err := json.Marshal(data)
	if err != nil {
		return nil, err
	}
	const frame = `<iframe id="history" title="non-linearizable history" `
	if history != "" {
		history = frame + `srcdoc="` + html.EscapeString(history) + `"></iframe>`
	} else if data.Editor != nil {
		history = frame + `hidden></iframe>`
	}
	var editor, editorStyle, editorScript string
	if data.Editor != nil {
		editor = asset("editor.html")
		editorStyle = asset("editor.css")
		editorScript = asset("simulate.js") + asset("cluster.js") + asset("editor.js")
	}
	parts := strings.NewReplacer("{{TITLE}}", html.EscapeString(data.Title), "{{DATA}}", string(text), "{{PICTURE}}", history,
		"{{STYLE}}", asset("colours.css")+asset("page.css"),
		"{{SCRIPT}}", asset("page.js"), "{{DRAW}}", asset("draw.js"), "{{MARKS}}", asset("marks.js"),
		"{{EDITOR}}", editor, "{{EDITOR_STYLE}}", editorStyle, "{{EDITOR_SCRIPT}}", editorScript,
		"{{PROGRAM}}", asset("program.js"))
	return []byte(parts.Replace(asset("page.html"))), nil
}

func asset(name string) string {
	text, err := assets.ReadFile("assets/" + name)
	if err != nil {
		panic(err) // cannot happen, because the assets are embedded
	}
	return string(text)
}
