package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The nightly tests build with the overlay, which takes minutes. This test notices a new toolchain sooner.
func TestTheEditsApplyToThisToolchainAndKeepItsLineNumbers(t *testing.T) {
	tools, err := findToolchain()
	require.NoError(t, err)
	src := filepath.Join(tools.GOROOT, "src")
	files, err := editRuntime(os.DirFS(src))
	require.NoError(t, err)
	for _, e := range edits {
		original, err := os.ReadFile(filepath.Join(src, e.file))
		require.NoError(t, err)
		assert.Equal(t, strings.Count(string(original), "\n"), strings.Count(files[e.file], "\n"), e.file)
	}
}

func TestUnsuitableToolchainsAreRefused(t *testing.T) {
	root := t.TempDir()
	runtimeDir := filepath.Join(root, "src", "runtime")
	require.NoError(t, os.MkdirAll(runtimeDir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, "src", edits[0].file), []byte("package runtime\n"), 0o644))

	_, err := toolchain{GOROOT: root, GOMODCACHE: t.TempDir(), GOVERSION: "go1.99"}.writeOverlay(t.TempDir())
	assert.Regexp(t, `runtime of go1.99 cannot be edited: runtime/synctest.go contains .* 0 times.*Next: use Go 1.27`, err)

	_, err = toolchain{GOROOT: root, GOMODCACHE: filepath.Dir(root), GOVERSION: "go1.27.1"}.writeOverlay(t.TempDir())
	assert.Regexp(t, `lies in the module cache.*Next: install go1.27.1`, err)
}

func TestASecondOverlayIsRefused(t *testing.T) {
	assert.ErrorContains(t, run([]string{"-overlay=other.json", "."}), "only one overlay")
}

func TestTheDirectoryFlagStaysFirst(t *testing.T) {
	require.Equal(t, []string{"test", "-overlay=o"}, withOverlay(nil, "o"))
	require.Equal(t, []string{"test", "-C", "dir", "-overlay=o", "."}, withOverlay([]string{"-C", "dir", "."}, "o"))
	require.Equal(t, []string{"test", "-C=dir", "-overlay=o", "."}, withOverlay([]string{"-C=dir", "."}, "o"))
}
