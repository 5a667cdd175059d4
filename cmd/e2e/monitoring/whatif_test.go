//go:build e2e && linux

package monitoring

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// whatIfPage controls the simulator's page through its buttons and menus.
type whatIfPage struct {
	*browser
	simulator string // path of a native arakoon-sim with the injected bugs
	artifacts string
}

var desktop = window{1280, "light"}

func newWhatIfPage(t *testing.T) *whatIfPage {
	harness.RequireTools(t, "chromium")
	simulator := harness.Build(t, harness.Program{Package: "./cmd/arakoon-sim", Patches: "sim/mutants", Tags: "mutants"})
	return &whatIfPage{startBrowser(t), simulator, t.ArtifactDir()}
}

// pageIsIdle is true once the page shows the run of its address.
const pageIsIdle = `!simulating && currentAddress() == shownAddress`

func (p *whatIfPage) load(t *testing.T, address string) {
	p.open(t, "about:blank", desktop)
	p.open(t, address, desktop)
	p.await(t, pageIsIdle, nil)
}

// do executes JavaScript statements, and returns the time until the page has drawn the resulting run.
func (p *whatIfPage) do(t *testing.T, format string, args ...any) time.Duration {
	t.Helper()
	var milliseconds float64
	p.await(t, `(async () => {
		const start = performance.now();
		`+fmt.Sprintf(format, args...)+`;
		do await new Promise(requestAnimationFrame); while (!(`+pageIsIdle+`));
		return performance.now() - start;
	})()`, &milliseconds)
	require.Empty(t, p.text(t, "error"))
	return time.Duration(milliseconds) * time.Millisecond
}

func (p *whatIfPage) text(t *testing.T, id string) (text string) {
	p.await(t, fmt.Sprintf(`$(%q).textContent`, id), &text)
	return text
}

func (p *whatIfPage) choose(t *testing.T, menu, value string) {
	p.do(t, `$(%[1]q).value = %[2]q; $(%[1]q).dispatchEvent(new Event("change"))`, menu, value)
}

// clearAndAdd clears the last fault, and then partitions n1 at the given time.
func (p *whatIfPage) clearAndAdd(t *testing.T, at, target time.Duration) {
	original := p.text(t, "hash")
	elapsed := p.do(t, `pause(); $("switches").querySelector("li:last-child input").click()`)
	harness.LogAtMost(t, "redraw after clearing a fault", elapsed, target)
	cleared := p.text(t, "hash")
	require.NotEqual(t, original, cleared)
	require.Equal(t, "ok", p.text(t, "check"))

	p.choose(t, "target", "n1")
	elapsed = p.do(t, `moveTo(%d); $("actions").querySelector("[value=partition]").click()`, at)
	harness.LogAtMost(t, "redraw after adding a fault", elapsed, target)
	require.NotContains(t, []string{original, cleared}, p.text(t, "hash"))
	require.Contains(t, p.text(t, "difference"), fmt.Sprintf("until %.3f s", at.Seconds()))
	require.Empty(t, p.text(t, "warnings"))
}

// requireSavedFileReplays downloads the scenario and runs it on the command line.
func (p *whatIfPage) requireSavedFileReplays(t *testing.T) {
	dir := t.TempDir()
	p.call(t, "Browser.setDownloadBehavior", object{"behavior": "allow", "downloadPath": dir}, nil)
	p.do(t, `$("save").click()`)
	file := filepath.Join(dir, "what-if.scenario")
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
		if text, _ := os.ReadFile(file); len(text) == 0 {
			return errors.New("the download has not finished")
		}
		return nil
	}))
	p.requireSameResult(t, file)
}

func (p *whatIfPage) requireSameResult(t *testing.T, run string) (output string) {
	out, _ := exec.Command(p.simulator, "run", "-v", run).CombinedOutput() // the verdict implies the status
	require.Contains(t, string(out), fmt.Sprintf("verdict=%s hash=%s ", p.text(t, "check"), p.text(t, "hash")))
	return string(out)
}

func (p *whatIfPage) checkLayouts(t *testing.T, name string) {
	for _, w := range []window{narrowDark, desktop} {
		p.resize(t, w)
		p.do(t, `theme(%q); pause()`, w.scheme)
		checkPage(t, p.browser, p.artifacts, name, w, p.measure(t))
	}
}

// TestWhatIfServed edits a shrunk run that fails because of an injected bug.
func TestWhatIfServed(t *testing.T) {
	p := newWhatIfPage(t)
	schedule := harness.FromRoot(t, "sim/internal/replay/testdata/mutant-accept-ignores-promise.schedule")
	show := exec.Command(p.simulator, "show", schedule, "--serve")
	server := harness.StartProcess(t, show, filepath.Join(t.TempDir(), "log"))
	var address []byte
	require.NoError(t, server.Poll(t.Context(), harness.Timeout, func() error {
		log, err := os.ReadFile(server.LogPath)
		address = regexp.MustCompile(`http://127\.0\.0\.1:\d+/`).Find(log)
		if address == nil {
			return errors.Join(err, errors.New("the server has not printed its address"))
		}
		return nil
	}))

	p.load(t, string(address))
	require.Equal(t, "spec-step", p.text(t, "check"))
	p.requireSameResult(t, schedule)
	p.checkLayouts(t, "served-failure")
	p.clearAndAdd(t, 1200*time.Millisecond, time.Second)
	p.requireSavedFileReplays(t)
	p.checkLayouts(t, "served")

	request, err := http.NewRequest(http.MethodGet, string(address), nil)
	require.NoError(t, err)
	request.Host = "example.com"
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusForbidden, response.StatusCode)

	server.Kill()
	p.await(t, `$("reset").click() ?? true`, nil)
	p.awaitText(t, "The simulator does not respond")
}

// TestWhatIfSite builds the static site, and serves its files from a subdirectory of a plain web server.
func TestWhatIfSite(t *testing.T) {
	p := newWhatIfPage(t)
	dir := t.TempDir()
	_, err := harness.Output("", harness.FromRoot(t, ".ci/site"), filepath.Join(dir, "site"))
	require.NoError(t, err)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	root := server.URL + "/site/"
	t.Run("documentation", func(t *testing.T) { testDocumentation(t, p.browser, root) })
	t.Run("visitor", func(t *testing.T) { testVisitor(t, p.browser, root, p.artifacts) })

	site := root + "simulator/timeline.html"
	p.load(t, site)
	t.Run("opens on a running cluster", func(t *testing.T) {
		p.await(t, `document.querySelector(".card.master .committed") != null && $("play").textContent == "Pause"`, nil)
		p.do(t, `pause(); moveTo(4.33e9)`)
		p.checkLayouts(t, "election")

	})
	t.Run("edits can be saved and shared", func(t *testing.T) {
		p.load(t, site+"#run=election") // waits until the simulator has started
		p.clearAndAdd(t, 2500*time.Millisecond, 3*time.Second)
		p.requireSavedFileReplays(t)
		p.do(t, `moveTo(3.3e9)`)
		require.NotEmpty(t, p.text(t, "caption"))
		p.checkLayouts(t, "edited")
		hash := p.text(t, "hash")
		var link string
		p.await(t, "location.href", &link)
		p.load(t, link)
		require.Equal(t, hash, p.text(t, "hash"))
	})
	t.Run("each bug is caught", func(t *testing.T) {
		var bugs []string
		p.await(t, `[...$("bugs").options].slice(1).map(option => option.value)`, &bugs)
		require.NotEmpty(t, bugs)
		for _, bug := range bugs {
			p.choose(t, "bugs", bug)
			require.NotEqual(t, "ok", p.text(t, "check"), bug)
			p.requireSavedFileReplays(t)
			p.checkLayouts(t, bug)
			p.do(t, `$("switches").querySelector("[value=bug]").click()`)
			require.Equal(t, "ok", p.text(t, "check"), bug)
		}
	})
	// These seeds leave other compressed bytes on their disks if the compressor has no assembly code.
	t.Run("compressed logs give the native hash", func(t *testing.T) {
		for _, seed := range []string{"12", "5"} {
			t.Log("seed", seed, p.do(t, `pause(); $("seed").value = %q; $("seed-form").requestSubmit()`, seed))
			require.Contains(t, p.requireSameResult(t, seed), "compress=true")
		}
		p.do(t, `moveTo(T.healed / 2)`)
		p.checkLayouts(t, "seed")
	})
	t.Run("markup in an address stays text", func(t *testing.T) {
		const markup = "<img src=x onerror=alert(1)>"
		for _, parameter := range []string{"run", "add", "clear"} {
			p.await(t, fmt.Sprintf("location.hash = %q", parameter+"="+url.QueryEscape(markup)), nil)
			p.await(t, pageIsIdle, nil)
			require.Contains(t, p.text(t, "error"), markup)
			p.await(t, "document.images.length == 0", nil)
		}
	})
}
