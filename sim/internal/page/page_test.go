package page

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

// renderCall renders a page with a single call. It returns the page, the fields of the embedded
// data, and the JSON of the call.
func renderCall(t *testing.T, program bool, call timeline.Call) (page string, fields map[string]json.RawMessage, callJSON string) {
	t.Helper()
	text, err := Render(&Data{Program: program, Timeline: &timeline.Timeline{Calls: []timeline.Call{call}}}, "")
	require.NoError(t, err)
	page = string(text)
	_, rest, ok := strings.Cut(page, `<script id="data" type="application/json">`)
	require.True(t, ok)
	embedded, _, _ := strings.Cut(rest, "</script>")
	require.NoError(t, json.Unmarshal([]byte(embedded), &fields))
	var decoded struct{ Calls []json.RawMessage }
	require.NoError(t, json.Unmarshal(fields["timeline"], &decoded))
	require.Len(t, decoded.Calls, 1)
	return page, fields, string(decoded.Calls[0])
}

// The script reads these JSON names. A result contains the program's own data, which must neither
// close the script element nor be expanded as a placeholder.
func TestProgramCallsReachTheScriptUnchanged(t *testing.T) {
	_, fields, call := renderCall(t, true, timeline.Call{
		Client: 1, Begin: 5, End: -1, Text: `Get("a")`, Outcome: "open",
		Number: 7, Source: "lock.go:42", Result: "</script>{{PROGRAM}}", Involved: true,
		Marks: []timeline.Mark{{Kind: "STALE READ", Text: "Call 6 had overwritten this value."}},
	})
	require.JSONEq(t, "true", string(fields["program"]))
	require.JSONEq(t, `{
		"client": 1, "begin": 5, "end": -1, "nodes": null, "text": "Get(\"a\")", "outcome": "open",
		"number": 7, "source": "lock.go:42", "result": "</script>{{PROGRAM}}", "involved": true,
		"marks": [{"kind": "STALE READ", "text": "Call 6 had overwritten this value."}]
	}`, call)
}

func TestOtherRunsOmitTheProgramFields(t *testing.T) {
	_, fields, call := renderCall(t, false, timeline.Call{Begin: 5, End: 6, Nodes: []int{2}, Text: "get a", Outcome: "ok"})
	require.NotContains(t, fields, "program")
	require.JSONEq(t, `{"client": 0, "begin": 5, "end": 6, "nodes": [2], "text": "get a", "outcome": "ok"}`, call)
}

func TestPageHasEveryElementThatTheScriptUses(t *testing.T) {
	page, _, _ := renderCall(t, true, timeline.Call{})
	requireElements(t, page)
	editable, err := Render(&Data{Editor: &Editor{}}, "")
	require.NoError(t, err)
	requireElements(t, string(editable))
}

func requireElements(t *testing.T, page string) {
	t.Helper()
	require.NotContains(t, page, "{{")
	lookups := regexp.MustCompile(`\$\("([\w-]+)"\)`).FindAllStringSubmatch(page, -1)
	require.NotEmpty(t, lookups)
	for _, lookup := range lookups {
		require.Equal(t, 1, strings.Count(page, ` id="`+lookup[1]+`"`), "elements with the ID %s", lookup[1])
	}
}
