// Package docs provides the program's version number, which is taken from the newest release heading
// in CHANGELOG.md. This ensures that every version has release notes, and that the number is
// available regardless of how the binary is built.
package docs

import (
	_ "embed"
	"strings"
)

//go:embed CHANGELOG.md
var changelog string

// Version returns the program's version number, for example "0.2.0". The heading "Unreleased" is
// skipped.
func Version() string {
	released := strings.Replace(changelog, "\n## Unreleased\n", "\n", 1)
	_, newest, _ := strings.Cut(released, "\n## ")
	heading, _, _ := strings.Cut(newest, "\n")
	return strings.TrimSpace(heading)
}
