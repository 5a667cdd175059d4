// Exacttest runs go test so that every seed of package simtest replays exactly.
//
// Usage:
//
//	go run github.com/openvstorage/arakoon-go/cmd/tools/exacttest [arguments of go test]
//
// The Go runtime makes random choices that a simulation cannot control: the order of a select statement, of timers
// that expire together and of a map, the values of math/rand, and the moment at which a goroutine is preempted.
// Exacttest edits copies of a few files of the installed toolchain, so that these choices depend only on the seed
// while a seed runs. It passes the copies to go test as an overlay, and changes nothing in the toolchain itself.
//
// The overlay also fixes the keys of the runtime's hash function, which protect maps against attacks. It must
// therefore never be used for a program that is deployed. Exacttest only builds tests, and programs that those
// tests build do not inherit the overlay.
//
// The first run compiles all packages again. Exacttest exits with the status of go test, or with 2 if it cannot
// run that command.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const usage = `Usage: exacttest [build and test flags] [packages] [flags of the test binary]

Exacttest runs go test with a Go runtime whose random choices depend on the seed of package simtest.
It takes the same arguments as go test. Put the flags of simtest after the packages.`

func main() {
	if len(os.Args) == 2 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	err := run(os.Args[1:])
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(max(exit.ExitCode(), 1))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "exacttest:", err)
		os.Exit(2)
	}
}

func run(args []string) error {
	tools, err := findToolchain()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(slices.Concat(args, strings.Fields(tools.GOFLAGS)), isOverlayFlag) {
		return errors.New("go test accepts only one overlay. Next: remove -overlay from the arguments and from GOFLAGS")
	}
	dir, err := os.MkdirTemp("", "exacttest-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := tools.writeOverlay(dir)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", withOverlay(args, overlay)...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	// This process passes signals on and outlives go test, so that it can remove the overlay.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		for s := range signals {
			_ = cmd.Process.Signal(s) // fails only if the process has exited
		}
	}()
	return cmd.Wait()
}

// withOverlay returns the arguments of the go command. The flag -C must remain the first one.
func withOverlay(args []string, overlay string) []string {
	first := 0
	if len(args) > 0 && strings.HasPrefix(args[0], "-C=") {
		first = 1
	} else if len(args) > 1 && args[0] == "-C" {
		first = 2
	}
	return slices.Concat([]string{"test"}, args[:first], []string{"-overlay=" + overlay}, args[first:])
}

func isOverlayFlag(arg string) bool {
	name, _, _ := strings.Cut(strings.TrimLeft(arg, `'"`), "=") // GOFLAGS may contain quotes
	return name == "-overlay" || name == "--overlay"
}

// toolchain holds the output of go env.
type toolchain struct{ GOROOT, GOMODCACHE, GOVERSION, GOFLAGS string }

func findToolchain() (toolchain, error) {
	var tools toolchain
	cmd := exec.Command("go", "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION", "GOFLAGS")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return tools, fmt.Errorf("go env failed: %s", err.Error())
	}
	return tools, json.Unmarshal(out, &tools)
}

// writeOverlay writes the edited files of the runtime to dir. It returns the path of the file for -overlay.
func (t toolchain) writeOverlay(dir string) (string, error) {
	if relative, err := filepath.Rel(t.GOMODCACHE, t.GOROOT); err == nil && filepath.IsLocal(relative) {
		return "", fmt.Errorf("the toolchain %s lies in the module cache, whose files an overlay may not replace. "+
			"Next: install %s from go.dev/dl or with a package manager, put it first in PATH, and set GOTOOLCHAIN=local", t.GOROOT, t.GOVERSION)
	}
	src := filepath.Join(t.GOROOT, "src")
	files, err := editRuntime(os.DirFS(src))
	if err != nil {
		return "", fmt.Errorf("the runtime of %s cannot be edited: %w. Next: use %s, or run plain go test", t.GOVERSION, err, supportedVersion)
	}
	replaced := map[string]string{}
	for name, text := range files {
		edited := filepath.Join(dir, filepath.Base(name))
		replaced[filepath.Join(src, name)] = edited
		if err := os.WriteFile(edited, []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, encoded, 0o600)
}
