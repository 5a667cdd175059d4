// Package docs gives the program its version number, which is the newest heading of CHANGELOG.md:
// no version is without its notes, and every way to build knows it.
package docs

import (
	_ "embed"
	"strings"
)

//go:embed CHANGELOG.md
var changelog string

// Version is the number of this version, such as 0.1.0.
func Version() string {
	_, newest, _ := strings.Cut(changelog, "\n## ")
	heading, _, _ := strings.Cut(newest, "\n")
	return strings.TrimSpace(heading)
}
