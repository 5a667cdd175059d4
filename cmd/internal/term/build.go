package term

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/buildinfo"
)

// VersionText returns the output of --version. The revision must remain the first quoted word,
// because scripts parse it.
func VersionText() string {
	commit, built := buildinfo.Revision()
	var deps strings.Builder
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			fmt.Fprintf(&deps, "  %s %s\n", d.Path, d.Version)
		}
	}
	return fmt.Sprintf("git_revision: %q\ncompiled: %q\nmachine: %q\ncompiler_version: %q\ndependencies:\n%s",
		commit, built, runtime.GOOS+"/"+runtime.GOARCH, runtime.Version(), deps.String())
}
