package bundle

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Options specifies where and how to install a bundle.
type Options struct {
	// ConfigFile is the path of the configuration file. The certificates are installed in
	// tlssetup.DefaultDir(ConfigFile).
	ConfigFile string
	// Owner is the user who runs the node and owns its key and directories, or nil for the caller.
	Owner *Owner
	// NewCluster creates the marker that lets the node take part in bootstrapping a cluster.
	NewCluster bool
	// Update permits replacing files of the same cluster, and keeping data that the node already has.
	Update bool
}

// Owner is a user of the operating system.
type Owner = safepath.Owner

// Installation is the list of changes that install a bundle on this machine.
type Installation struct {
	// Config is the configuration as it will be installed.
	Config *config.Config

	bundle  *Bundle
	options Options
	tlsDir  string
	dirs    []string
	files   []file // in the order in which to write them
}

// Plan checks that b may be installed and returns the necessary changes, without making any. It
// returns an error if b is meant for another machine, or if it would replace the files of another
// cluster or user. Installing the same bundle again creates whatever is missing, as after a lost disk.
func (b *Bundle) Plan(o Options) (*Installation, error) {
	tlsDir, err := filepath.Abs(tlssetup.DefaultDir(o.ConfigFile))
	if err != nil {
		return nil, err
	}
	if strings.ContainsFunc(tlsDir, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, fmt.Errorf("invalid directory %q: a path in an INI file must be printable ASCII without spaces. Next: choose another file with --config", tlsDir)
	}
	in := &Installation{bundle: b, options: o, tlsDir: tlsDir}
	text, err := b.relocate(tlsDir)
	if err != nil {
		return nil, err
	}
	if in.Config, err = b.parse(text, o.ConfigFile); err != nil {
		return nil, err
	}
	if err := in.checkRecipient(); err != nil {
		return nil, err
	}
	if err := in.checkSameCluster(); err != nil && !in.renewsUser() {
		return nil, err
	}
	in.addCertificates()
	in.files = append(in.files, file{path: o.ConfigFile, content: []byte(text), mode: publicMode})
	if err := in.checkReplacements(); err != nil {
		return nil, err
	}
	if b.Kind == Node {
		if err := in.addNode(); err != nil {
			return nil, err
		}
	}
	return in, nil
}

// relocate returns the configuration file with all certificates and keys in dir.
func (b *Bundle) relocate(dir string) (string, error) {
	text, err := config.ParseText(b.text, configName)
	if err != nil || len(b.ca) == 0 {
		return b.text, err
	}
	cfg, err := b.parse(b.text, configName)
	if err != nil {
		return "", err
	}
	setPair := func(section, name string) {
		text.Set(section, "tls_cert", filepath.Join(dir, name+".crt"))
		text.Set(section, "tls_key", filepath.Join(dir, name+".key"))
	}
	text.Set("global", "tls_ca_cert", filepath.Join(dir, caName))
	if b.Kind != Node {
		setPair("global", b.Name)
	} else if cfg.TLS.Cert != "" {
		setPair("global", clientName(cfg))
	}
	for _, n := range cfg.Nodes {
		if n.TLSCert != "" {
			setPair(n.Name, n.Name)
		}
	}
	return text.String(), nil
}

// clientName returns the user as whom commands connect with cfg, judging by the name of the file.
func clientName(cfg *config.Config) string { return stem(filepath.Base(cfg.TLS.Cert)) }

// checkRecipient returns an error if the bundle or the options do not suit this machine.
func (in *Installation) checkRecipient() error {
	b := in.bundle
	n := in.Config.Node(b.Name)
	switch {
	case b.Kind != Node:
		return nil
	case !adminclient.IsLocal(n) && len(n.Listen.Messaging) == 0: // behind a NAT, the ip is not local
		next := "install it on the machine with that address"
		if local, err := configfile.LocalNode(in.Config); err == nil && local != n {
			next = "install " + local.Name + extension + " on this machine"
		}
		return fmt.Errorf("this is the bundle of node %s at %s, which is not an address of this machine. Next: %s, or change the node's address with arakoon config node %[1]s=HOST",
			n.Name, strings.Join(n.IPs, ", "), next)
	case in.options.NewCluster && in.Config.ClusterIncarnation != "":
		return errors.New("--new-cluster: the bundle sets cluster_incarnation, so it belongs to a cluster that exists. Next: omit --new-cluster")
	default:
		return nil
	}
}

// checkSameCluster returns an error if this machine has the files of another cluster or user where
// the bundle would be installed. Many clusters have the default ID, so the CA is compared too.
func (in *Installation) checkSameCluster() error {
	const next = "Next: check that this is the right bundle and the right machine. " +
		"For a further cluster, create it with arakoon init --colocated, or choose another file with --config"
	if trusted, err := certs.ReadFile(filepath.Join(in.tlsDir, caName)); err == nil && !in.sharesAuthority(trusted) {
		return fmt.Errorf("%s holds the certificates of another cluster, or of this cluster before its CA was replaced. %s. "+
			"If you know that the CA was replaced, move that directory elsewhere and pass --update", in.tlsDir, next)
	}
	path := in.options.ConfigFile
	text, err := config.OpenText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return in.checkNoSingleNode()
	}
	var old *config.Config
	if err == nil {
		old, _, err = config.CheckClient(text.String(), path)
	}
	switch {
	case err != nil:
		return fmt.Errorf("cannot determine which cluster the existing configuration file belongs to: %v. Next: correct the file or move it elsewhere", err)
	case old.ClusterID != in.Config.ClusterID:
		return fmt.Errorf("%s belongs to cluster %s, but the bundle belongs to cluster %s. %s", path, old.ClusterID, in.Config.ClusterID, next)
	case !in.sameCluster(old):
		return fmt.Errorf("%s belongs to another cluster that is also named %s. %s", path, old.ClusterID, next)
	case old.TLS.Cert != "" && clientName(old) != clientName(in.Config):
		return fmt.Errorf("%s is the configuration of %s, and would be replaced by that of %s. Next: choose another file with --config", path, clientName(old), in.bundle.Name)
	default:
		return nil
	}
}

// renewsUser reports whether the bundle has the same user, cluster ID and node address as the installed one.
// Its CA may differ, because the user may have missed the replacement of the CA. Nodes get no such exception,
// because their data would not belong to a cluster that was created again at the same addresses.
func (in *Installation) renewsUser() bool {
	text, _ := safepath.ReadFile(in.options.ConfigFile) // an empty text is not valid either
	old, _, err := config.CheckClient(string(text), in.options.ConfigFile)
	return err == nil && in.bundle.Kind == User && clientName(old) == in.bundle.Name &&
		old.ClusterID == in.Config.ClusterID && configfile.ShareNode(old, in.Config)
}

// sameCluster reports whether old has the bundle's CA or, if there is none to compare, one of its nodes.
func (in *Installation) sameCluster(old *config.Config) bool {
	if trusted, err := certs.ReadFile(old.TLS.CA); err == nil {
		return in.sharesAuthority(trusted)
	}
	return configfile.ShareNode(old, in.Config)
}

// sharesAuthority reports whether the bundle trusts one of the given CAs.
func (in *Installation) sharesAuthority(trusted []*x509.Certificate) bool {
	parsed, err := in.bundle.certificates()
	return err == nil && configfile.ShareAuthority(parsed.Authorities, trusted)
}

// checkNoSingleNode returns an error if the service has run as a single node, whose configuration
// file the new one would hide.
func (in *Installation) checkNoSingleNode() error {
	single := configfile.SinglePath(configfile.DefaultHome)
	if _, err := os.Lstat(single); err == nil && in.options.ConfigFile == configfile.SystemPath {
		return fmt.Errorf("this machine has a single node, which is a cluster of its own (%s). Next: if its data is not needed, stop it and empty %s", single, configfile.DefaultHome)
	}
	return nil
}

func (in *Installation) addCertificates() {
	files := in.bundle.certificateFiles()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f := file{path: filepath.Join(in.tlsDir, name), content: files[name], mode: publicMode}
		if filepath.Ext(name) == ".key" {
			f.mode = secretMode
			f.owner = in.options.Owner
		}
		in.files = append(in.files, f)
	}
}

// recordPath returns the file that lists the nodes whose bundles are installed.
//
// The record is kept beside the configuration and not in the data directory. Otherwise a
// provisioning script that runs again while the disks are not mounted would create new markers, and
// the nodes would bootstrap a second cluster.
func (in *Installation) recordPath() string { return stem(in.options.ConfigFile) + ".installed" }

// installedNodes returns the nodes in the record. A record without its configuration file is ignored.
func (in *Installation) installedNodes() []string {
	if _, err := os.Lstat(in.options.ConfigFile); err != nil {
		return nil
	}
	text, _ := safepath.ReadFile(in.recordPath()) // a missing record lists no nodes
	return strings.Fields(string(text))
}

// checkReplacements compares the files with those on the machine. It returns an error if a file must
// not be replaced, or if NewCluster is repeated.
func (in *Installation) checkReplacements() error {
	b := in.bundle
	var different []string
	for i := range in.files {
		f := &in.files[i]
		old, err := safepath.ReadFile(f.path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case bytes.Equal(old, f.content):
		case filepath.Base(f.path) == caKeyName:
			return fmt.Errorf("%s differs from the CA key in the bundle, and one of them is outdated. Next: move the file to a safe place if the bundle is newer", f.path)
		default:
			different = append(different, f.path)
			f.old = old
			f.keptAs = unusedName(f.path + replacedSuffix)
		}
	}
	recorded := slices.Contains(in.installedNodes(), b.Name)
	switch {
	case recorded && in.options.NewCluster:
		return fmt.Errorf("the bundle of %s is already installed, and --new-cluster applies only to the first installation. "+
			"Next: if only this node has lost its disk, omit --new-cluster. "+
			"If all nodes have lost their data, run arakoon restore. "+
			"Only if the cluster has never run, start all nodes and run arakoon cluster bootstrap", b.Name)
	case len(different) > 0 && !in.options.Update:
		return fmt.Errorf("the bundle differs from these files of the same cluster: %s. Next: pass --update to replace them, or write a current bundle with arakoon config bundle %s", strings.Join(different, ", "), b.Name)
	default:
		return nil
	}
}

// addNode adds the directories of the node, the marker and the record.
func (in *Installation) addNode() error {
	n := in.Config.Node(in.bundle.Name)
	if err := configfile.CheckApart(in.Config); err != nil {
		return fmt.Errorf("%w. Next: change that in the administrator's configuration file of %s, "+
			"and write new bundles with arakoon config bundle", err, in.Config.ClusterID)
	}
	o := in.options
	installed := in.installedNodes()
	recorded := slices.Contains(installed, n.Name)
	switch {
	case !offline.HasFiles(n):
	case o.NewCluster:
		return fmt.Errorf("--new-cluster: %s already holds the data of a node. Next: if that data is not needed, move it elsewhere. Otherwise omit --new-cluster", n.Home)
	case !recorded && !o.Update:
		return fmt.Errorf("%s already holds the data of a node, which may belong to another cluster. Next: move it elsewhere, or pass --update if it is the data of %s", n.Home, n.Name)
	}
	for _, path := range []string{n.Home, n.TLogDir, n.TLXDir, n.HeadDir, n.StoreDir(), n.LogDir} {
		if path == "" || slices.Contains(in.dirs, filepath.Clean(path)) {
			continue
		}
		if err := checkDirectory(path, o.Owner); err != nil {
			return err
		}
		in.dirs = append(in.dirs, filepath.Clean(path))
	}
	if o.NewCluster {
		const explanation = "This file lets the node bootstrap a new cluster. The node removes it once it belongs to a cluster.\n"
		in.files = append(in.files, file{path: filepath.Join(n.TLogDir, replica.NewClusterMarker), content: []byte(explanation), mode: publicMode, owner: o.Owner})
	}
	if !recorded {
		// The record comes last, so that an installation that was interrupted can be repeated.
		record := strings.Join(append(installed, n.Name), "\n") + "\n"
		in.files = append(in.files, file{path: in.recordPath(), content: []byte(record), mode: publicMode})
	}
	return nil
}
