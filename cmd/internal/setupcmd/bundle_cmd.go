package setupcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

func configBundleCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "bundle [NAME]...",
		Short: "Write the bundles of nodes and users again",
		Long: `Write bundles from the current configuration file and certificates, for example after
editing the file. Without arguments, the command writes the bundles of all nodes, of the
administrator, and of the users that already have one.

A bundle is one file with the configuration, a certificate and its private key, which
"arakoon install" installs on another machine. The administrator's bundle also contains
the key of the CA. Bundles are written to NAME-bundles next to the configuration file.`,
		Example: `  arakoon config bundle
  arakoon config bundle arakoon_1 alice`,
		RunE: func(_ *cobra.Command, names []string) error {
			source, err := BundleSource(a)
			if err != nil {
				return err
			}
			for _, name := range names {
				if source.KindOf(name) == bundle.User && !source.HasUserCertificate(name) {
					return term.UsageErrorf("%s is neither a node (%s) nor a user with a certificate on this machine. "+
						"Next: arakoon user add %[1]s --bundle", name, strings.Join(source.Config.Names(), ", "))
				}
			}
			if len(names) == 0 {
				names = allBundles(source)
			}
			if err := writeBundles(a, source, names); err != nil {
				return err
			}
			next := "copy each bundle to its machine, and run there: arakoon install NAME.bundle (with --update if an earlier bundle is installed)"
			dir := bundle.Dir(source.Config.File)
			if a.IsJSON() {
				return a.PrintJSON(term.Object{"dir": dir, "bundles": bundlePaths(source, names), "next": []string{next}})
			}
			return a.PrintSteps([]string{DescribeBundles(source, names)}, []string{next})
		},
	}
}

// BundleSource opens the configuration file from which to create bundles.
func BundleSource(a *term.App) (*bundle.Source, error) {
	path, err := requireAdminConfig(a)
	if err != nil {
		return nil, err
	}
	return bundle.OpenSource(path)
}

// requireAdminConfig is like connect.AdminConfigPath, but returns an error if there is no such file.
func requireAdminConfig(a *term.App) (string, error) {
	path, err := connect.AdminConfigPath(a)
	if err == nil && path == "" {
		err = remedy.Wrap(term.UsageErrorf("this command needs the administrator's configuration file"), remedy.Either(
			remedy.Do("run it where arakoon init was run, install admin.bundle, or pass --config FILE"), advice.PassFile))
	}
	return path, err
}

// allBundles returns the names of all nodes, of the administrator, and of the users that have a bundle.
func allBundles(source *bundle.Source) []string {
	names := append(source.Config.Names(), source.AdminName())
	return withWrittenBundles(source, names)
}

// withWrittenBundles appends to names the owners of the bundles that exist and can still be written.
func withWrittenBundles(source *bundle.Source, names []string) []string {
	for _, name := range bundle.Written(source.Config.File) {
		if !slices.Contains(names, name) && (source.KindOf(name) != bundle.User || source.HasUserCertificate(name)) {
			names = append(names, name)
		}
	}
	return names
}

func writeBundles(a *term.App, source *bundle.Source, names []string) error {
	for _, name := range names {
		if source.NeedsKey(name) {
			a.PrintWarnings([]string{"the bundle of " + name + " gets a new private key, " +
				"because this machine has no certificate with that name"})
		}
		if err := source.Write(name); err != nil {
			return err
		}
	}
	return nil
}

// RefreshBundles rewrites the existing bundles after a change to the certificates of ca, so that a
// machine that is installed later does not get outdated ones.
func RefreshBundles(a *term.App, ca *authority.Authority) error {
	path, err := connect.AdminConfigPath(a)
	if err != nil || path == "" || len(bundle.Written(path)) == 0 {
		return err
	}
	source, err := bundle.OpenSource(path)
	if err == nil {
		err = writeBundles(a, source, withWrittenBundles(source, nil))
	}
	if err != nil {
		return fmt.Errorf("wrote the certificates in %s, but could not update the bundles: %v. Afterwards run: arakoon config bundle", filepath.Dir(ca.CAPath()), err)
	}
	_, err = fmt.Fprintf(a.Stderr, "updated the bundles in %s\n", bundle.Dir(path))
	return err
}

func bundlePaths(source *bundle.Source, names []string) (paths []string) {
	for _, name := range names {
		paths = append(paths, bundle.Path(source.Config.File, name))
	}
	return paths
}

// DescribeBundles returns the line that reports where the named bundles were written.
func DescribeBundles(source *bundle.Source, names []string) string {
	if len(names) == 1 {
		return "wrote " + bundle.Path(source.Config.File, names[0])
	}
	return fmt.Sprintf("wrote bundles to %s: %s.bundle", bundle.Dir(source.Config.File), strings.Join(names, ".bundle, "))
}
