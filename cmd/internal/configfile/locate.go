package configfile

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Default locations of configuration files and data.
const (
	SystemPath    = "/etc/arakoon.ini"
	LegacyPath    = config.LegacyPath
	DefaultHome   = "/var/lib/arakoon" // default node directory, and the state directory of the systemd unit
	stateFileName = "arakoon.ini"      // name of the configuration file in a state directory
)

// StateDir returns the directory for a node that is started without a configuration file. It
// prefers the state directory provided by systemd and falls back to a per-user directory. It
// returns "" if neither is available.
func StateDir() string {
	if dir, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":"); dir != "" {
		return dir
	}
	if dir := os.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "arakoon")
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".local", "state", "arakoon")
	}
	return ""
}

// UserPath returns the default configuration file of the current user, or "" if the user has no home
// directory.
func UserPath() string {
	dir := os.Getenv("XDG_CONFIG_HOME")
	if home, err := os.UserHomeDir(); dir == "" && err == nil {
		dir = filepath.Join(home, ".config")
	}
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "arakoon", stateFileName)
}

// SinglePath returns the configuration file of a single node with the given state directory.
func SinglePath(dir string) string { return filepath.Join(dir, stateFileName) }

// ForClient returns the first configuration file that exists in one of the default locations, or else
// that of the user's running development cluster. It returns "" if there is none.
func ForClient() string {
	return cmp.Or(firstExisting(LegacyPath, UserPath()), ForMachine(), RunningDev())
}

// ForMachine returns the configuration file of this machine's node, or "" if there is none. If
// DefaultHome is not accessible, the path in that directory is returned anyway, because a permission
// error is more helpful to the user than "not found".
func ForMachine() string {
	candidates := []string{LegacyPath, SystemPath}
	if dir := StateDir(); dir != "" {
		candidates = append(candidates, SinglePath(dir))
	}
	return firstExisting(append(candidates, SinglePath(DefaultHome))...)
}

// ForServer is like ForClient for commands that need the options of the nodes. It prefers the
// machine's file, and ignores the user's file if that has only the options of a client.
func ForServer() string {
	if path := ForMachine(); path != "" || !DescribesServers(ForClient()) {
		return path
	}
	return ForClient()
}

// DescribesServers reports whether the file at path has options that only nodes need.
func DescribesServers(path string) bool {
	f, err := config.Open(path)
	return err == nil && slices.ContainsFunc(f.Sections, func(s *config.Section) bool {
		_, found := s.Lookup("messaging_port")
		return found
	})
}

func firstExisting(paths ...string) string {
	for _, path := range paths {
		if _, err := os.Lstat(path); err == nil || errors.Is(err, fs.ErrPermission) && filepath.Dir(path) == DefaultHome {
			return path
		}
	}
	return ""
}

// SameCluster reports whether two configurations describe one cluster. Many clusters have the default
// ID, so they must also share a CA or, if there is none to compare, a node.
func SameCluster(a, b *config.Config) bool {
	if a.ClusterID != b.ClusterID {
		return false
	}
	first, firstErr := certs.ReadFile(a.TLS.CA)
	second, secondErr := certs.ReadFile(b.TLS.CA)
	if firstErr == nil && secondErr == nil {
		return ShareAuthority(first, second)
	}
	return ShareNode(a, b)
}

// ShareAuthority reports whether two lists of CAs have one in common. It compares their keys, because a
// renewal changes the certificate of a CA.
func ShareAuthority(a, b []*x509.Certificate) bool {
	return slices.ContainsFunc(a, func(x *x509.Certificate) bool {
		return slices.ContainsFunc(b, func(y *x509.Certificate) bool {
			return bytes.Equal(x.RawSubjectPublicKeyInfo, y.RawSubjectPublicKeyInfo)
		})
	})
}

// ShareNode reports whether two configurations have a node with the same name and address.
func ShareNode(a, b *config.Config) bool {
	return slices.ContainsFunc(a.Nodes, func(x config.Node) bool {
		y := b.Node(x.Name)
		return y != nil && x.ClientPort == y.ClientPort && slices.Equal(x.IPs, y.IPs)
	})
}

// LocalNode returns the configured node that runs on this machine. It selects, in order of
// preference, the only node in the configuration, the node whose name equals the host name, or the
// only node with a local address. It returns an error if no rule identifies a single node.
func LocalNode(cfg *config.Config) (*config.Node, error) {
	if len(cfg.Nodes) == 1 {
		return &cfg.Nodes[0], nil
	}
	host, _ := os.Hostname() // on error, the empty name matches no node
	if n := nodeOfHost(cfg, host); n != nil {
		return n, nil
	}
	var here []*config.Node
	for i := range cfg.Nodes {
		if adminclient.IsLocal(&cfg.Nodes[i]) {
			here = append(here, &cfg.Nodes[i])
		}
	}
	switch len(here) {
	case 1:
		return here[0], nil
	case 0:
		return nil, fmt.Errorf("no node in %s has an address of this machine: select a node with --node (one of: %s)", cfg.File, strings.Join(cfg.Names(), ", "))
	}
	return nil, fmt.Errorf("several nodes in %s have an address of this machine: select a node with --node (one of: %s)", cfg.File, strings.Join(cfg.Names(), ", "))
}

// nodeOfHost returns the node that is named after a host, with or without its domain, or nil.
func nodeOfHost(cfg *config.Config, host string) *config.Node {
	short, _, _ := strings.Cut(host, ".")
	return cmp.Or(cfg.Node(host), cfg.Node(short))
}
