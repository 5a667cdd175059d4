package pictures

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"
)

// browserPatience is how long Chromium may take for one step.
const browserPatience = 2 * time.Minute

// browser is Chromium with one tab. It speaks the DevTools protocol over two pipes, in JSON with a zero
// byte after each message, and ends when they do.
type browser struct {
	cmd               *exec.Cmd
	commands, answers *os.File
	reader            *bufio.Reader
	lastID            int
	tab               string // the id of the session with it

	loaded     bool     // the last page has been loaded
	complaints []string // what the browser has logged about it
}

type object = map[string]any

func startBrowser(ctx context.Context, profile string) (*browser, error) {
	args := []string{"--headless", "--remote-debugging-pipe", "--user-data-dir=" + profile, "--hide-scrollbars", "--disable-lcd-text",
		"--font-render-hinting=none", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync"}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // as root it doesn't start otherwise
	}
	b := &browser{cmd: exec.CommandContext(ctx, "chromium", args...)}
	if err := b.start(); err != nil {
		return nil, fmt.Errorf("this needs Chromium: %w", err)
	}
	if err := b.openTab(); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *browser) start() error {
	in, commands, err := os.Pipe()
	answers, out, err2 := os.Pipe()
	if err = errors.Join(err, err2); err != nil {
		return err
	}
	b.commands, b.answers, b.reader, b.cmd.ExtraFiles = commands, answers, bufio.NewReader(answers), []*os.File{in, out}
	return errors.Join(b.cmd.Start(), in.Close(), out.Close())
}

func (b *browser) close() {
	_ = b.commands.Close() // it ends by that
	defer time.AfterFunc(10*time.Second, func() { _ = b.cmd.Process.Kill() }).Stop()
	_ = b.cmd.Wait() // how it ends doesn't matter
	_ = b.answers.Close()
}

func (b *browser) openTab() error {
	var ids struct{ TargetID, SessionID string }
	if err := b.call("Target.createTarget", object{"url": "about:blank"}, &ids); err != nil {
		return err
	}
	if err := b.call("Target.attachToTarget", object{"targetId": ids.TargetID, "flatten": true}, &ids); err != nil {
		return err
	}
	b.tab = ids.SessionID
	return errors.Join(b.call("Page.enable", object{}, nil), b.call("Log.enable", object{}, nil))
}

// layout is the measures of a page, in CSS pixels.
type layout struct {
	Width, Height int
	Details       int // where the details of the node begin
}

const measureLayout = `({width: document.documentElement.scrollWidth, height: document.documentElement.scrollHeight,
	details: (document.getElementById("details")?.offsetTop ?? 8) - 8})`

// open loads a page in a window. It fails if the browser has complained.
func (b *browser) open(url string, w window) (layout, error) {
	b.loaded, b.complaints = false, nil
	err := errors.Join(
		b.call("Emulation.setDeviceMetricsOverride", object{"width": w.width, "height": maxHeight, "deviceScaleFactor": 1, "mobile": false}, nil),
		b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": w.scheme}}}, nil),
		b.call("Page.navigate", object{"url": url}, nil))
	for err == nil && !b.loaded {
		_, err = b.receive()
	}
	var measured struct{ Result struct{ Value layout } }
	if err == nil {
		err = b.call("Runtime.evaluate", object{"expression": measureLayout, "returnByValue": true}, &measured)
	}
	if err == nil && len(b.complaints) > 0 {
		err = fmt.Errorf("the browser says: %q", b.complaints)
	}
	return measured.Result.Value, err
}

// screenshot returns the upper left part of the page, as PNG.
func (b *browser) screenshot(width, height int) ([]byte, error) {
	var shot struct{ Data []byte }
	err := b.call("Page.captureScreenshot", object{"captureBeyondViewport": true,
		"clip": object{"x": 0, "y": 0, "width": width, "height": height, "scale": 1}}, &shot)
	return shot.Data, err
}

// message is the answer to a command, or an event.
type message struct {
	ID     int
	Result json.RawMessage
	Error  *struct{ Message string }
	Method string
	Params struct{ Entry struct{ Text string } }
}

// call sends a command, and decodes its answer into result unless that is nil.
func (b *browser) call(method string, params object, result any) error {
	b.lastID++
	command := object{"id": b.lastID, "method": method, "params": params}
	if b.tab != "" {
		command["sessionId"] = b.tab
	}
	text, err := json.Marshal(command)
	if err == nil {
		_, err = b.commands.Write(append(text, 0))
	}
	var m message
	for err == nil && m.ID != b.lastID {
		m, err = b.receive()
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", method, err)
	case m.Error != nil:
		return fmt.Errorf("%s: %s", method, m.Error.Message)
	case result == nil:
		return nil
	}
	return json.Unmarshal(m.Result, result)
}

// receive reads the next message, and notes the events that matter.
func (b *browser) receive() (m message, err error) {
	_ = b.answers.SetReadDeadline(time.Now().Add(browserPatience)) // an error shows at the read
	text, err := b.reader.ReadBytes(0)
	if err == nil {
		err = json.Unmarshal(text[:len(text)-1], &m)
	}
	switch m.Method {
	case "Page.loadEventFired":
		b.loaded = true
	case "Log.entryAdded":
		b.complaints = append(b.complaints, m.Params.Entry.Text)
	}
	return m, err
}
