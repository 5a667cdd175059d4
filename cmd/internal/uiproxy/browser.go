package uiproxy

import (
	"bytes"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// ErrNoBrowser is returned by OpenBrowser if the user has neither a desktop nor $BROWSER.
var ErrNoBrowser = errors.New("no browser is available")

// OpenBrowser starts the user's browser and does not wait for it. The browser gets the name of a
// private file that redirects to link, because every user can read the arguments of a process. The
// caller must call remove when the browser no longer needs that file.
func OpenBrowser(link string) (remove func(), err error) {
	program := browserProgram()
	if len(program) == 0 {
		return nil, ErrNoBrowser
	}
	var page bytes.Buffer
	if err := templates.ExecuteTemplate(&page, "redirect", link); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "arakoon-ui-")
	if err != nil {
		return nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) } // the link in the file ends with the proxy anyway
	file := filepath.Join(dir, "sign-in.html")
	if err := os.WriteFile(file, page.Bytes(), 0o600); err != nil {
		remove()
		return nil, err
	}
	cmd := exec.Command(program[0], append(program[1:], (&url.URL{Scheme: "file", Path: file}).String())...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not end the browser
	if err := cmd.Start(); err != nil {
		remove()
		return nil, err
	}
	go func() { _ = cmd.Wait() }() // the user can still open the printed link if the browser fails
	return remove, nil
}

// browserProgram returns the program that opens a URL, with its first arguments, or nil.
func browserProgram() []string {
	if program := strings.Fields(os.Getenv("BROWSER")); len(program) > 0 {
		return program
	}
	switch {
	case runtime.GOOS == "darwin":
		return []string{"open"}
	case os.Getenv("DISPLAY") != "" || os.Getenv("WAYLAND_DISPLAY") != "":
		return []string{"xdg-open"}
	}
	return nil
}
