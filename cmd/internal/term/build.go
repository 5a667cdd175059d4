package term

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// Revision returns the hash and time of the commit from which this binary was built. Each is
// "unknown" if the build did not record it.
func Revision() (commit, built string) {
	commit = "unknown"
	built = "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				commit = s.Value
			case "vcs.time":
				built = s.Value
			}
		}
	}
	return commit, built
}

// VersionText returns the output of --version. The revision must remain the first quoted word,
// because scripts parse it.
func VersionText() string {
	commit, built := Revision()
	var deps strings.Builder
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			fmt.Fprintf(&deps, "  %s %s\n", d.Path, d.Version)
		}
	}
	return fmt.Sprintf("git_revision: %q\ncompiled: %q\nmachine: %q\ncompiler_version: %q\ndependencies:\n%s",
		commit, built, runtime.GOOS+"/"+runtime.GOARCH, runtime.Version(), deps.String())
}
