package page

import (
	"encoding/json"
	"fmt"
	"html"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/story"
)

// A Visit is the content of the visitor's page, which shows the story of one scenario.
type Visit struct {
	Title        string       `json:"title"`
	Introduction string       `json:"introduction"` // the comment below the header of the scenario, or ""
	Bug          string       `json:"bug"`          // name of the injected bug, or ""
	Scenario     string       `json:"scenario"`     // text of the scenario file
	Story        *story.Story `json:"story"`
	Warnings     []string     `json:"warnings"` // never nil
}

// RenderVisit returns the visitor's page, which opens with the given visit. projectURL is the address of the
// repository, or "" if the project has none.
func RenderVisit(visit *Visit, menu []MenuItem, projectURL string) ([]byte, error) {
	// Marshal escapes <, > and &, so the data cannot close the script element.
	data, err := json.Marshal(struct {
		Visit *Visit     `json:"visit"`
		Menu  []MenuItem `json:"menu"`
	}{visit, menu})
	if err != nil {
		return nil, err
	}
	source := ""
	preview := "preview.png"
	if projectURL != "" {
		source = fmt.Sprintf(`<a href="%s">Source code</a>`, html.EscapeString(projectURL))
		// Most programs that show previews of links need an absolute address.
		preview = html.EscapeString(projectURL) + "/raw/HEAD/docs/images/simulator.png"
	}
	parts := strings.NewReplacer("{{DATA}}", string(data), "{{SOURCE}}", source, "{{PREVIEW}}", preview,
		"{{STYLE}}", asset("colours.css")+asset("visit.css"),
		"{{SCRIPT}}", asset("simulate.js")+asset("stage.js")+asset("visit.js"))
	return []byte(parts.Replace(asset("visit.html"))), nil
}
