package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/docs"
)

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print version information",
		Long: `Print the version, commit, commit time, platform, Go version, dependencies and user
functions of this binary.`,
		Example: "  arakoon version",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.isJSON() {
				commit, built := revision()
				return a.json(object{"version": docs.Version(), "commit": commit, "built": built, "machine": runtime.GOOS + "/" + runtime.GOARCH, "go": runtime.Version(),
					"functions": append([]string{}, a.functions.Names()...)})
			}
			_, err := fmt.Fprintf(a.stdout, "version: %s\n%s%s", docs.Version(), versionText(), functionsText(a.functions.Names()))
			return err
		},
	}
}

// functionsText formats the list of user functions for the version command. It returns "" if there
// are none.
func functionsText(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "user functions:\n  " + strings.Join(names, "\n  ") + "\n"
}

// revision returns the hash and time of the commit from which this binary was built. Each is
// "unknown" if the build did not record it.
func revision() (commit, built string) {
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

// versionText returns the output of --version. The revision must remain the first quoted word,
// because scripts parse it.
func versionText() string {
	commit, built := revision()
	var deps strings.Builder
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			fmt.Fprintf(&deps, "  %s %s\n", d.Path, d.Version)
		}
	}
	return fmt.Sprintf("git_revision: %q\ncompiled: %q\nmachine: %q\ncompiler_version: %q\ndependencies:\n%s",
		commit, built, runtime.GOOS+"/"+runtime.GOARCH, runtime.Version(), deps.String())
}
