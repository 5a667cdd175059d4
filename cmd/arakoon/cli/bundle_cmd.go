package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/bundle"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

func (a *app) bundleCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "bundle [NAME]...",
		Short: "Write the bundles of nodes and users again",
		Long: `Write bundles from the current configuration file and certificates, for example after
editing the file. Without arguments, the command writes the bundles of all nodes, of the
administrator, and of the users that already have one.

A bundle is one file with the configuration, a certificate and its private key, which
"arakoon install" installs on another machine. The administrator's bundle also contains
the key of the CA. Bundles are written to NAME-bundles next to the configuration file.`,
		Example: `  arakoon bundle
  arakoon bundle arakoon_1 alice`,
		RunE: func(_ *cobra.Command, names []string) error {
			source, err := a.bundleSource()
			if err != nil {
				return err
			}
			for _, name := range names {
				if source.KindOf(name) == bundle.User && !source.HasUserCertificate(name) {
					return &usageError{fmt.Sprintf("%s is neither a node (%s) nor a user with a certificate on this machine. Next: arakoon user add %[1]s --bundle", name, strings.Join(source.Config.Names(), ", "))}
				}
			}
			if len(names) == 0 {
				names = allBundles(source)
			}
			if err := writeBundles(source, names); err != nil {
				return err
			}
			next := "copy each bundle to its machine, and run there: arakoon install NAME.bundle (with --update if an earlier bundle is installed)"
			dir := bundle.Dir(source.Config.File)
			if a.isJSON() {
				return a.json(object{"dir": dir, "bundles": bundlePaths(source, names), "next": []string{next}})
			}
			return a.printSteps([]string{describeBundles(source, names)}, []string{next})
		},
	}
}

// bundleSource opens the configuration file from which to create bundles.
func (a *app) bundleSource() (*bundle.Source, error) {
	path, err := a.requireAdminConfig()
	if err != nil {
		return nil, err
	}
	return bundle.OpenSource(path)
}

// requireAdminConfig is like adminConfigPath, but returns an error if there is no such file.
func (a *app) requireAdminConfig() (string, error) {
	path, err := a.adminConfigPath()
	if err == nil && path == "" {
		err = &usageError{"this command needs the administrator's configuration file: run it where arakoon init was run, install admin.bundle, or pass --config FILE"}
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

func writeBundles(source *bundle.Source, names []string) error {
	for _, name := range names {
		if err := source.Write(name); err != nil {
			return err
		}
	}
	return nil
}

// refreshBundles rewrites the existing bundles after a change to the certificates of ca, so that a
// machine that is installed later does not get outdated ones.
func (a *app) refreshBundles(ca *authority.Authority) error {
	path, err := a.adminConfigPath()
	if err != nil || path == "" || len(bundle.Written(path)) == 0 {
		return err
	}
	source, err := bundle.OpenSource(path)
	if err == nil {
		err = writeBundles(source, withWrittenBundles(source, nil))
	}
	if err != nil {
		return fmt.Errorf("wrote the certificates in %s, but could not update the bundles: %v. Afterwards run: arakoon bundle", filepath.Dir(ca.CAPath()), err)
	}
	_, err = fmt.Fprintf(a.stderr, "updated the bundles in %s; instead of copying single files, you can run arakoon install NAME.bundle --update on each machine\n", bundle.Dir(path))
	return err
}

func bundlePaths(source *bundle.Source, names []string) (paths []string) {
	for _, name := range names {
		paths = append(paths, bundle.Path(source.Config.File, name))
	}
	return paths
}

func describeBundles(source *bundle.Source, names []string) string {
	if len(names) == 1 {
		return "wrote " + bundle.Path(source.Config.File, names[0])
	}
	return fmt.Sprintf("wrote bundles to %s: %s.bundle", bundle.Dir(source.Config.File), strings.Join(names, ".bundle, "))
}
