//go:build e2e && linux

package monitoring

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// browserTimeout limits the wait for one message from Chromium.
const browserTimeout = 2 * time.Minute

// browser controls one tab of a headless Chromium. It uses the DevTools protocol over two pipes,
// on which each message is JSON followed by a zero byte.
type browser struct {
	commands  *os.File
	responses *os.File
	reader    *bufio.Reader // reads responses
	lastID    int
	sessionID string // identifies the tab

	loaded bool     // whether the current page has finished loading
	log    []string // the messages that the browser has logged for the current page
}

type object = map[string]any

// startBrowser runs Chromium until the test ends.
func startBrowser(t *testing.T) *browser {
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + harness.Dir(t),
		"--hide-scrollbars", "--disable-lcd-text", "--font-render-hinting=none", "--disable-gpu",
		"--no-first-run", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium refuses to run as root with its sandbox.
	}
	childIn, commands, err := os.Pipe()
	require.NoError(t, err)
	responses, childOut, err := os.Pipe()
	require.NoError(t, err)
	cmd := exec.Command("chromium", args...)
	cmd.ExtraFiles = []*os.File{childIn, childOut}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = commands.Close() // Chromium exits when its input is closed.
		kill := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		_ = cmd.Wait()
		_ = responses.Close()
	})
	require.NoError(t, childIn.Close())
	require.NoError(t, childOut.Close())

	b := &browser{commands: commands, responses: responses, reader: bufio.NewReader(responses)}
	var tab struct{ TargetID, SessionID string }
	b.call(t, "Target.createTarget", object{"url": "about:blank"}, &tab)
	b.call(t, "Target.attachToTarget", object{"targetId": tab.TargetID, "flatten": true}, &tab)
	b.sessionID = tab.SessionID
	b.call(t, "Page.enable", object{}, nil)
	b.call(t, "Log.enable", object{}, nil)
	return b
}

// layout holds the dimensions of a page in CSS pixels.
type layout struct {
	Width, Height int
	DetailsTop    int // the offset at which the node's details begin
	EventsTop     int // the offset at which the events begin
	ContentHeight int // unlike Height, it can be less than the height of the window
}

const measureLayout = `({
	width: document.documentElement.scrollWidth,
	height: document.documentElement.scrollHeight,
	detailsTop: (document.getElementById("details")?.offsetTop ?? 8) - 8,
	eventsTop: (document.getElementById("events")?.offsetTop ?? 8) - 8,
	contentHeight: document.body.offsetHeight,
})`

// open loads a page in a window and returns its dimensions.
func (b *browser) open(t *testing.T, url string, w window) layout {
	b.loaded = false
	b.log = nil
	b.resize(t, w)
	b.call(t, "Page.navigate", object{"url": url}, nil)
	for !b.loaded {
		b.receive(t)
	}
	return b.measure(t)
}

func (b *browser) resize(t *testing.T, w window) {
	b.call(t, "Emulation.setDeviceMetricsOverride", object{"width": w.width, "height": maxImageHeight, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.call(t, "Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": w.scheme}}}, nil)
}

// measure returns the dimensions of the current page.
func (b *browser) measure(t *testing.T) (size layout) {
	b.await(t, measureLayout, &size)
	require.Positive(t, size.Width, "the page could not be measured")
	return size
}

// await evaluates a JavaScript expression in the current page until that page has finished loading
// and the value is neither false nor null. It decodes the value into result unless that is nil.
func (b *browser) await(t *testing.T, expression string, result any) {
	t.Helper()
	params := object{"expression": `document.readyState == "complete" && (` + expression + `)`, "returnByValue": true, "awaitPromise": true}
	require.NoError(t, harness.Poll(t.Context(), browserTimeout, func() error {
		m := b.send(t, "Runtime.evaluate", params)
		if m.Error != nil { // the page is being replaced
			return errors.New(m.Error.Message)
		}
		var evaluated struct {
			Result           struct{ Value json.RawMessage }
			ExceptionDetails any
		}
		require.NoError(t, json.Unmarshal(m.Result, &evaluated))
		value := evaluated.Result.Value
		if evaluated.ExceptionDetails != nil || slices.Contains([]string{"", "false", "null"}, string(value)) {
			return fmt.Errorf("the result is %s", m.Result)
		}
		if result != nil {
			require.NoError(t, json.Unmarshal(value, result))
		}
		return nil
	}), expression)
}

// awaitText waits until the page shows a text, and returns all text of the page.
func (b *browser) awaitText(t *testing.T, text string) (all string) {
	t.Helper()
	b.await(t, fmt.Sprintf(`document.body.innerText.includes(%q) && document.body.innerText`, text), &all)
	return all
}

// click follows the links with the given texts, one after the other, and returns the text of the
// last page. It clicks again if the automatic refresh of a page has overtaken the click.
func (b *browser) click(t *testing.T, links ...string) (text string) {
	t.Helper()
	for _, link := range links {
		find := fmt.Sprintf(`[...document.links].find(a => a.innerText == %q)`, link)
		var target string
		b.await(t, find+".href", &target)
		b.await(t, fmt.Sprintf(`location.href == %q || (window.clicked ??= %s.click() ?? false)`, target, find), nil)
	}
	return b.awaitText(t, "")
}

// screenshot returns a horizontal strip of the current page as a PNG image.
func (b *browser) screenshot(t *testing.T, top, width, height int) []byte {
	var shot struct{ Data []byte }
	clip := object{"x": 0, "y": top, "width": width, "height": height, "scale": 1}
	b.call(t, "Page.captureScreenshot", object{"captureBeyondViewport": true, "clip": clip}, &shot)
	return compressPNG(t, shot.Data)
}

// message is the response to a command, or an event.
type message struct {
	ID     int
	Result json.RawMessage
	Error  *struct{ Message string }
	Method string
	Params struct{ Entry struct{ Text string } }
}

// call sends a command and waits for its response, which it decodes into result unless that is nil.
func (b *browser) call(t *testing.T, method string, params object, result any) {
	t.Helper()
	m := b.send(t, method, params)
	require.Nil(t, m.Error, method)
	if result != nil {
		require.NoError(t, json.Unmarshal(m.Result, result), method)
	}
}

// send sends a command and returns its response, which may be an error.
func (b *browser) send(t *testing.T, method string, params object) message {
	t.Helper()
	b.lastID++
	command := object{"id": b.lastID, "method": method, "params": params}
	if b.sessionID != "" {
		command["sessionId"] = b.sessionID
	}
	text, err := json.Marshal(command)
	require.NoError(t, err)
	_, err = b.commands.Write(append(text, 0))
	require.NoError(t, err, method)

	var m message
	for m.ID != b.lastID {
		m = b.receive(t)
	}
	return m
}

// receive reads the next message, and records load and log events.
func (b *browser) receive(t *testing.T) message {
	t.Helper()
	require.NoError(t, b.responses.SetReadDeadline(time.Now().Add(browserTimeout)))
	text, err := b.reader.ReadBytes(0)
	require.NoError(t, err, "reading from Chromium")
	var m message
	require.NoError(t, json.Unmarshal(text[:len(text)-1], &m))
	switch m.Method {
	case "Page.loadEventFired":
		b.loaded = true
	case "Log.entryAdded":
		b.log = append(b.log, m.Params.Entry.Text)
	}
	return m
}
