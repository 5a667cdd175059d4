//go:build e2e && linux

package monitoring

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

// visitor controls the simulator's page for visitors with the mouse and the keyboard.
type visitor struct{ documentation }

// testVisitor follows a visitor's path at desktop and phone width, and saves simulator.png in artifacts.
func testVisitor(t *testing.T, b *browser, site, artifacts string) {
	var script struct{ Identifier string }
	b.call(t, "Page.addScriptToEvaluateOnNewDocument", object{"source": recordErrors}, &script)
	defer b.call(t, "Page.removeScriptToEvaluateOnNewDocument", object{"identifier": script.Identifier}, nil)

	for _, w := range []window{desktop, {375, "dark"}} {
		v := visitor{documentation{b, site, w}}
		t.Run(fmt.Sprintf("width %d", w.width), func(t *testing.T) {
			v.open(t, site, w)
			v.press(t, "main a.picture")
			v.writeAndRead(t)
			v.destroyMajority(t)
			v.injectBugs(t)
			v.typeScenario(t)
			v.openTimeline(t)
		})
	}
	v := visitor{documentation{b, site, desktop}}
	t.Run("markup in an address stays text", v.openMarkup)
	t.Run("preview", func(t *testing.T) { v.savePreview(t, artifacts) })
}

// simulate performs an action that changes the address, and skips to the end of the resulting run.
func (v visitor) simulate(t *testing.T, action func()) {
	t.Helper()
	var before string
	v.await(t, `"#" + shownAddress`, &before)
	action()
	v.await(t, fmt.Sprintf(`"#" + shownAddress != %q && %s`, before, pageIsIdle), nil)
	v.await(t, `seek(endOfStory()) ?? true`, nil)
	require.Empty(t, v.text(t, "#error"))
}

func (v visitor) act(t *testing.T, button string) {
	t.Helper()
	v.simulate(t, func() { v.press(t, button) })
}

func (v visitor) choose(t *testing.T, menu, value string) {
	t.Helper()
	v.simulate(t, func() {
		v.await(t, fmt.Sprintf(`($(%[1]q).value = %[2]q, $(%[1]q).dispatchEvent(new Event("change")))`, menu, value), nil)
	})
}

// enter replaces the text of an input field.
func (v visitor) enter(t *testing.T, id, text string) {
	v.press(t, "#"+id)
	v.await(t, fmt.Sprintf(`$(%q).select() ?? true`, id), nil)
	v.call(t, "Input.insertText", object{"text": text}, nil)
}

func (v visitor) text(t *testing.T, selector string) (text string) {
	t.Helper()
	v.await(t, fmt.Sprintf(`document.querySelector(%q).textContent`, selector), &text)
	return text
}

// check verifies the layout, and saves a screenshot.
func (v visitor) check(t *testing.T, name string) {
	t.Helper()
	v.checkPage(t)
	v.save(t, "simulator-"+name)
}

func (v visitor) writeAndRead(t *testing.T) {
	v.await(t, `document.querySelector("#messages .write")?.textContent == "colour = green"`, nil)
	v.await(t, `$("play").textContent == "Replay"`, nil)
	v.enter(t, "key", "fruit")
	v.enter(t, "value", "pear")
	v.act(t, "#write")
	for _, node := range []string{"#n0", "#n1", "#n2"} {
		require.Contains(t, v.text(t, node+" .data"), "fruit = pear")
	}
	v.act(t, ".master [value=kill]")
	v.act(t, "#read")
	require.Contains(t, v.text(t, "#captions .latest"), "returns fruit = pear")
	require.Contains(t, v.text(t, "#captions"), "acknowledges colour = green", "the captions survive edits")
	v.check(t, "failover")
	v.act(t, ".down [value=heal]")
}

func (v visitor) destroyMajority(t *testing.T) {
	v.simulate(t, func() { // the second click arrives while the first one is being simulated
		v.press(t, "#n0 [value^=wipe]")
		v.press(t, "#n1 [value^=wipe]")
	})
	require.Contains(t, v.text(t, "#captions"), "Arakoon stops safely")
	v.act(t, "#read")
	require.Contains(t, v.text(t, "#captions .latest"), "The read of fruit fails")
	v.check(t, "majority")
}

func (v visitor) injectBugs(t *testing.T) {
	var bugs []string
	v.await(t, `[...$("bugs").options].slice(1).map(option => option.value)`, &bugs)
	require.GreaterOrEqual(t, len(bugs), 3)
	for _, bug := range bugs {
		v.choose(t, "bugs", bug)
		require.Regexp(t, "^(Lost write|Stale read)!", v.text(t, "#captions .harm"), bug)
		v.check(t, bug)
		v.act(t, "#fix")
		v.await(t, `document.querySelector("#captions .harm, #captions .check") == null`, nil)
	}
}

func (v visitor) typeScenario(t *testing.T) {
	v.press(t, "#typing summary")
	v.enter(t, "scenario", "kil n1")
	v.press(t, "#scenario-form button")
	v.awaitText(t, `did you mean "kill NODES"`)
	v.enter(t, "scenario", "scenario five nodes\noptions nodes=5,clients=0\nkill n3 and n4\nwait 2s\nset x to 1")
	v.act(t, "#scenario-form button")
	require.Contains(t, v.text(t, "#captions"), "acknowledges x = 1")
	require.Equal(t, "down", v.text(t, "#n4 .status"))
	v.check(t, "typed")
}

func (v visitor) openTimeline(t *testing.T) {
	v.press(t, "#timeline")
	v.await(t, `location.pathname.endsWith("/timeline.html") && T.lanes.length == 5`, nil)
	require.Equal(t, "ok", v.text(t, "#check"))
}

func (v visitor) openMarkup(t *testing.T) {
	const markup = "<img src=x onerror=alert(1)>"
	run := url.Values{"run": {"scenario " + markup + "\noptions clients=0\n# " + markup + "\nwait 1s\n"}}
	v.open(t, v.site+"simulator/index.html#"+run.Encode(), v.window)
	v.awaitText(t, markup)
	v.await(t, "document.images.length == 0", nil)
}

// savePreview shows a write after the crash of the master.
func (v visitor) savePreview(t *testing.T, artifacts string) {
	v.choose(t, "stories", "master-crashes")
	v.await(t, `(m => seek((m.sent + m.arrived) / 2) ?? true)(
		story.messages.find(m => m.from != CLIENT && m.text == "colour = blue" && m.arrived > 0))`, nil)
	var height int
	v.await(t, `document.body.offsetHeight`, &height)
	saveImage(t, artifacts, "simulator.png", v.screenshot(t, 0, desktop.width, height))
}
