package cli

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/docs"
	"github.com/openvstorage/arakoon-go/realnet/buildinfo"
)

func versionCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print version information",
		Long: `Print the version, commit, commit time, platform, Go version, dependencies and user
functions of this binary.`,
		Example: "  arakoon version",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.IsJSON() {
				commit, built := buildinfo.Revision()
				return a.PrintJSON(term.Object{"version": docs.Version(), "commit": commit, "built": built,
					"machine": runtime.GOOS + "/" + runtime.GOARCH, "go": runtime.Version(),
					"functions": append([]string{}, a.Functions.Names()...)})
			}
			_, err := fmt.Fprintf(a.Stdout, "version: %s\n%s%s",
				docs.Version(), term.VersionText(), functionsText(a.Functions.Names()))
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
