package configfile

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// A colocated cluster shares its machines with other clusters. Its files and its systemd unit are named
// after it, so that they are the same on every machine, whatever was installed there first.
const (
	colocatedDir    = "/etc/arakoon"
	colocatedLogDir = "/var/log/arakoon"
	// portBlock is the distance between the client ports that Write chooses for colocated clusters.
	portBlock = 100
)

// MachineFile returns the default configuration file of a cluster's node.
func MachineFile(id string, colocated bool) string {
	if colocated {
		return filepath.Join(colocatedDir, id+".ini")
	}
	return SystemPath
}

// UserFile returns the default configuration file of a cluster's user, or "" if the current user has no
// home directory.
func UserFile(id string, colocated bool) string {
	if UserPath() == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(UserPath()), baseName(id, colocated)+".ini")
}

// baseName returns the word after which a cluster's files and nodes are named. The nodes of colocated clusters
// have different names, so that their bundles do not overwrite each other when they are copied to a machine.
func baseName(id string, colocated bool) string {
	if colocated {
		return id
	}
	return "arakoon"
}

// Choices returns the files in the default locations by their cluster IDs, and prefers the user's file to the
// machine's. It returns nil if no cluster is colocated, because the machine then has a default cluster.
func Choices() map[string]string {
	named := loadAll(config.LoadClient, MachineFile("*", true), UserFile("*", true))
	colocated := slices.DeleteFunc(named, func(cfg *config.Config) bool {
		return !cfg.Colocated || filepath.Base(cfg.File) != cfg.ClusterID+".ini"
	})
	if len(colocated) == 0 {
		return nil
	}
	files := map[string]string{}
	for _, cfg := range append(loadAll(config.LoadClient, ForMachine(), ForClient()), colocated...) {
		files[cfg.ClusterID] = cfg.File
	}
	return files
}

// neighbours returns the configurations of nodes beside the file at path and in the default locations.
func neighbours(path string) []*config.Config {
	return loadAll(config.Load, filepath.Join(filepath.Dir(path), "*.ini"),
		MachineFile("*", true), UserFile("*", true), ForMachine(), ForClient())
}

// loadAll returns the files that match the patterns and that load accepts.
func loadAll(load func(string) (*config.Config, []config.Warning, error), patterns ...string) (valid []*config.Config) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern) // a directory that cannot be listed has no usable files
		for _, path := range paths {
			if cfg, _, err := load(path); err == nil {
				valid = append(valid, cfg)
			}
		}
	}
	return valid
}

// freeBlock returns the first port of the lowest block above DefaultPort in which none of the given
// clusters has a port. It ignores their hosts, so that each cluster can later move to any machine.
func freeBlock(others []*config.Config) int {
	block := DefaultPort + portBlock
	inBlock := func(n config.Node) bool {
		return slices.ContainsFunc(ports(n), func(port int) bool { return port/portBlock == block/portBlock })
	}
	for slices.ContainsFunc(others, func(cfg *config.Config) bool { return slices.ContainsFunc(cfg.Nodes, inBlock) }) {
		block += portBlock
	}
	return block
}

// ports returns the enabled ports of a node.
func ports(n config.Node) []int {
	all := []int{n.ClientPort, n.MessagingPort, n.AdminPort, n.EtcdPort}
	return slices.DeleteFunc(all, func(port int) bool { return port == 0 })
}

// CheckApart returns an error if cfg needs a name, a port, a directory or a backup destination of another
// cluster that has a configuration file on this machine. It compares two clusters only if one of them is
// colocated.
func CheckApart(cfg *config.Config) error {
	for _, other := range neighbours(cfg.File) {
		sameCluster := cfg.ClusterID == other.ClusterID && (cfg.Colocated == other.Colocated || cfg.File == other.File)
		if sameCluster || !cfg.Colocated && !other.Colocated {
			continue
		}
		taken := resources(other)
		for _, resource := range resources(cfg) {
			if slices.Contains(taken, resource) {
				return fmt.Errorf("cluster %s (%s) already uses %s", other.ClusterID, other.File, resource)
			}
		}
	}
	return nil
}

// resources describes everything that a cluster needs for itself.
func resources(cfg *config.Config) []string {
	all := []string{"the name " + cfg.ClusterID}
	if cfg.BackupDestination != "" {
		all = append(all, "the backup destination "+strings.TrimRight(cfg.BackupDestination, "/"))
	}
	for _, n := range cfg.Nodes {
		machine := n.IPs[0]
		if adminclient.IsLocal(&n) {
			machine = "this machine" // which the clusters may know under different addresses
		}
		for _, port := range ports(n) {
			all = append(all, fmt.Sprintf("port %d on %s", port, machine))
		}
		for _, path := range []string{n.Home, n.TLogDir, n.TLXDir, n.HeadDir, filepath.Join(n.LogDir, n.Name+".log")} {
			all = append(all, filepath.Clean(path)+" on "+machine)
		}
	}
	return all
}
