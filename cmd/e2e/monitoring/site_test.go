//go:build e2e && linux

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// recordErrors runs before the scripts of each page. The log of the browser has the failed requests, but neither
// exceptions nor the output of scripts.
const recordErrors = `window.scriptErrors = [];
	addEventListener("error", event => scriptErrors.push(event.message));
	addEventListener("unhandledrejection", event => scriptErrors.push(String(event.reason)));
	console.error = (...args) => scriptErrors.push(args.join(" "));`

// documentation controls the documentation of the site in a window of one size.
type documentation struct {
	*browser
	site   string // the address of the site, with a trailing slash
	window window
}

// testDocumentation reads the documentation at desktop and phone width. site is the address of the site, with a
// trailing slash. It must lie in a subdirectory of the server, so that absolute paths fail.
func testDocumentation(t *testing.T, b *browser, site string) {
	var script struct{ Identifier string }
	b.call(t, "Page.addScriptToEvaluateOnNewDocument", object{"source": recordErrors}, &script)
	defer b.call(t, "Page.removeScriptToEvaluateOnNewDocument", object{"identifier": script.Identifier}, nil)

	for _, width := range []int{1280, 375} {
		d := documentation{b, site, window{width, "light"}}
		t.Run(fmt.Sprintf("width %d", width), func(t *testing.T) {
			d.checkHomePage(t)
			d.search(t)
			d.followQuickstart(t)
			d.switchToDarkMode(t)
		})
	}
}

func (d documentation) checkHomePage(t *testing.T) {
	d.open(t, d.site, d.window)
	d.checkPage(t)
	d.save(t, "home")
	for _, selector := range []string{"main a.button", "main a.picture", ".menu-bar a.button", `.sidebar a[href*="simulator/"]`} {
		var target string
		d.await(t, fmt.Sprintf(`document.querySelector(%q).href`, selector), &target)
		require.Equal(t, d.site+"simulator/index.html", target, selector)
	}
}

func (d documentation) search(t *testing.T) {
	d.press(t, "#mdbook-search-toggle")
	d.await(t, `document.activeElement.id == "mdbook-searchbar"`, nil)
	for _, key := range strings.Split("patroni", "") {
		d.call(t, "Input.dispatchKeyEvent", object{"type": "keyDown", "key": key, "text": key}, nil)
		d.call(t, "Input.dispatchKeyEvent", object{"type": "keyUp", "key": key}, nil)
	}
	const result = `#mdbook-searchresults a[href*="guides/patroni.html?highlight=patroni"]`
	d.await(t, fmt.Sprintf(`document.querySelector(%q) != null`, result), nil)
	d.checkPage(t)
	d.save(t, "search")
	d.press(t, result)
	d.await(t, `location.pathname.endsWith("/guides/patroni.html") && document.querySelector("main mark") != null`, nil)
	d.checkPage(t)
}

// followQuickstart opens the quickstart from the navigation, and then follows each of its links within the site.
func (d documentation) followQuickstart(t *testing.T) {
	quickstart := d.site + "getting-started/quickstart.html"
	d.open(t, d.site, d.window)
	d.await(t, `document.documentElement.classList.contains("sidebar-visible") ||
		document.getElementById("mdbook-sidebar-toggle").click()`, nil)
	d.await(t, `document.querySelector(".sidebar").getBoundingClientRect().left == 0`, nil)
	d.save(t, "navigation")
	d.press(t, `.sidebar a[href$="/quickstart.html"]`)
	d.await(t, fmt.Sprintf(`location.href == %q`, quickstart), nil)
	d.checkPage(t)
	d.save(t, "quickstart")

	links := fmt.Sprintf(`[...document.querySelectorAll("main a:not(.header)")].filter(a => a.href.startsWith(%q))`, d.site)
	var targets []string
	d.await(t, links+`.map(a => a.href)`, &targets)
	require.NotEmpty(t, targets)
	for i, target := range targets {
		d.open(t, "about:blank", d.window) // A change of the anchor alone would not load the page.
		d.open(t, quickstart, d.window)
		d.await(t, fmt.Sprintf(`%s[%d].click() ?? true`, links, i), nil)
		d.await(t, fmt.Sprintf(`location.href.split("#")[0] == %q`, strings.Split(target, "#")[0]), nil)
		if strings.HasPrefix(target, d.site+"simulator/") {
			continue // The simulator has its own tests.
		}
		d.await(t, `document.querySelector(location.hash ? "main :target" : "main h1") != null`, nil)
		d.checkPage(t)
	}
}

func (d documentation) switchToDarkMode(t *testing.T) {
	const isDark = `getComputedStyle(document.documentElement).backgroundColor.match(/\d+/g).every(c => c < 64)`
	d.open(t, d.site, d.window)
	d.await(t, "!"+isDark, nil)
	d.press(t, "#mdbook-theme-toggle")
	d.save(t, "themes")
	d.press(t, "#mdbook-theme-navy")
	d.await(t, isDark, nil)
	d.checkPage(t)

	// The choice applies to other pages as well.
	d.open(t, d.site+"guides/etcd.html", d.window)
	d.await(t, isDark, nil)
	d.checkPage(t)
	d.save(t, "dark")
	d.await(t, `localStorage.clear() ?? true`, nil)
}

// press clicks an element with the mouse, once the element is visible and nothing covers it.
func (d documentation) press(t *testing.T, selector string) {
	t.Helper()
	var at struct{ X, Y float64 }
	d.await(t, fmt.Sprintf(`(element => {
		element.scrollIntoView({block: "nearest"});
		const box = element.getClientRects()[0], x = box.x + box.width / 2, y = box.y + box.height / 2;
		return element.contains(document.elementFromPoint(x, y)) && {x, y};
	})(document.querySelector(%q))`, selector), &at)
	for _, event := range []string{"mousePressed", "mouseReleased"} {
		d.call(t, "Input.dispatchMouseEvent", object{"type": event, "x": at.X, "y": at.Y, "button": "left", "clickCount": 1}, nil)
	}
}

// checkPage checks that the current page fits the window, has caused no error, and has loaded only files of the site.
func (d documentation) checkPage(t *testing.T) {
	t.Helper()
	var page struct {
		Address          string
		Overflow         int
		Errors, Requests []string
	}
	// mdBook clips the overflow of the body, and lets the content scroll instead.
	d.await(t, `{
		address: location.href,
		overflow: Math.max(...[...document.querySelectorAll("html, .content")].map(e => e.scrollWidth - e.clientWidth)),
		errors: scriptErrors,
		requests: performance.getEntriesByType("resource").map(entry => entry.name),
	}`, &page)
	require.Zero(t, page.Overflow, "%s is wider than the window", page.Address)
	require.Empty(t, page.Errors, page.Address)
	require.Empty(t, d.log, page.Address)
	require.NotEmpty(t, page.Requests, page.Address)
	for _, request := range page.Requests {
		require.True(t, strings.HasPrefix(request, d.site), "%s has requested %s", page.Address, request)
	}
}

// save stores a screenshot of the window among the artifacts of the test.
func (d documentation) save(t *testing.T, name string) {
	d.await(t, `document.getAnimations().every(a => a.effect.getTiming().iterations == Infinity)`, nil)
	var shot struct{ Data []byte }
	d.call(t, "Page.captureScreenshot", object{}, &shot)
	name = fmt.Sprintf("documentation-%d-%s.png", d.window.width, name)
	require.NoError(t, os.WriteFile(filepath.Join(t.ArtifactDir(), name), shot.Data, 0o644))
}
