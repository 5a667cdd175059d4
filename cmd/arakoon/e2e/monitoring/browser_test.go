//go:build e2e && linux

package monitoring

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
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
}

const measureLayout = `({
	width: document.documentElement.scrollWidth,
	height: document.documentElement.scrollHeight,
	detailsTop: (document.getElementById("details")?.offsetTop ?? 8) - 8,
})`

// open loads a page in a window and returns its dimensions.
func (b *browser) open(t *testing.T, url string, w window) layout {
	b.loaded = false
	b.log = nil
	b.call(t, "Emulation.setDeviceMetricsOverride", object{"width": w.width, "height": maxImageHeight, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.call(t, "Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": w.scheme}}}, nil)
	b.call(t, "Page.navigate", object{"url": url}, nil)
	for !b.loaded {
		b.receive(t)
	}
	var measured struct{ Result struct{ Value layout } }
	b.call(t, "Runtime.evaluate", object{"expression": measureLayout, "returnByValue": true}, &measured)
	require.Positive(t, measured.Result.Value.Width, "the page could not be measured")
	return measured.Result.Value
}

// screenshot returns the top left part of the current page as a PNG image.
func (b *browser) screenshot(t *testing.T, width, height int) []byte {
	var shot struct{ Data []byte }
	clip := object{"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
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
	require.Nil(t, m.Error, method)
	if result != nil {
		require.NoError(t, json.Unmarshal(m.Result, result), method)
	}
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
