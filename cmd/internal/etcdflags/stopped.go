package etcdflags

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Stopped identifies a stopped member for a command that has no configuration file. Environment variables
// supply the remaining settings, as they do for a running node.
type Stopped struct {
	DataDir string   // overrides the data directory in Flags and in the environment
	Flags   []string // etcd's flags
	Create  bool     // Initial creates the member's directories and self-signed certificates
}

// InEnvironment reports whether etcd's variables specify a member.
func InEnvironment() bool {
	return cmp.Or(os.Getenv("ETCD_DATA_DIR"), os.Getenv("ETCD_NAME"), os.Getenv("ETCD_CONFIG_FILE")) != ""
}

// ConfigIn returns the configuration of the node whose log is in a data directory, without its addresses and without the
// other members. It returns nil if there is no such log.
func ConfigIn(dataDir string) *config.Config {
	s, cfg, err := Stopped{DataDir: dataDir}.translate(nil)
	if err != nil || s.directory.Name == "" {
		return nil
	}
	return cfg
}

// Current returns the configuration of the member, with the members that its log records. The first node is the member
// itself. If the log is unreadable, the members are those of --initial-cluster.
func (m Stopped) Current() (*config.Config, error) {
	s, cfg, err := m.translate(os.Environ())
	if err != nil {
		return nil, err
	}
	members, err := offline.Members(&cfg.Nodes[0], cfg.ClusterID)
	if len(members) > 0 {
		return cfg, s.useLoggedMembers(cfg, members)
	}
	if s.changed("initial-cluster") {
		return cfg, nil // the command reports what is wrong with the files
	}
	if err != nil && s.directory.Name != "" {
		return nil, err
	}
	return nil, term.UsageErrorf("%s holds no readable log that lists the members. Next: check the directory. If it is "+
		"correct, append -- and the member's flags, including --initial-cluster and any --wal-dir", s.dataDir())
}

// Initial is like Current for the first member of a new cluster, whose members are those of --initial-cluster.
func (m Stopped) Initial() (*config.Config, error) {
	s, cfg, err := m.translate(os.Environ())
	if err != nil {
		return nil, err
	}
	// If the other members were omitted by mistake, the new cluster would serve at once, without any check of
	// whether they are still running.
	if !s.changed("initial-cluster") {
		return nil, term.UsageErrorf("the members of the new cluster are unknown. Next: append -- and the flags of this " +
			"member, or set its ETCD_ variables. --initial-cluster must list every member, even if there is only one")
	}
	if !m.Create {
		return cfg, nil
	}
	return cfg, s.createFiles()
}

// translate returns the configuration that the member's flags describe, with the name and the cluster ID of its log.
func (m Stopped) translate(environ []string) (*settings, *config.Config, error) {
	s, err := parse(m.Flags, environ)
	if err != nil {
		return nil, nil, term.UsageErrorf("%v: see docs/reference/etcd-flags.md", err)
	}
	_ = s.flags.Set("data-dir", cmp.Or(m.DataDir, s.dataDir())) // a string flag accepts every value
	d := s.examineDirectory()
	s.directory = d
	if d.EtcdData != "" {
		return nil, nil, term.ExitErrorf(term.ExitConfig, "%s holds data of etcd that has not been converted. Next: to keep "+
			"it, start the members, which convert it. Before a restore, move the directory to a safe place", s.dataDir())
	}
	hasData := d.Name != "" && !d.Blank
	if hasData && s.isSet("name") && s.get("name") != d.Name {
		return nil, nil, term.UsageErrorf("%s holds the files of %s, but --name (ETCD_NAME) is %s. Next: correct one of them",
			s.dataDir(), d.Name, s.get("name"))
	}
	if hasData || d.Name != "" && !s.isSet("name") {
		_ = s.flags.Set("name", d.Name)
		_ = s.flags.Set("initial-cluster-token", d.ClusterID)
	}
	hostname, _ := os.Hostname() // cannot fail on Linux and macOS
	cfg, err := s.translate(machine{hostname: hostname, hasData: hasData, sameEndpoint: address.SameResolvedEndpoint})
	if err != nil {
		return nil, nil, term.WithExitCode(term.ExitConfig, err)
	}
	return s, cfg, nil
}

// useLoggedMembers replaces the other nodes of cfg by those of a log, because --initial-cluster may be outdated or missing.
// The local node gets its recorded address too, unless the flags state one.
func (s *settings) useLoggedMembers(cfg *config.Config, members []core.Member) error {
	cfg.Nodes = slices.Clip(cfg.Nodes[:1])
	for _, m := range members {
		a, _ := address.Parse(m.Address) // an invalid address has no hosts
		n := &cfg.Nodes[0]
		switch {
		case m.Name != n.Name:
			cfg.Nodes = append(cfg.Nodes, config.Node{Name: m.Name})
			n = &cfg.Nodes[len(cfg.Nodes)-1]
		case s.changed("initial-advertise-peer-urls"):
			continue
		case a.AdminPort != a.ClientPort: // a file may specify further directories, and the quorum rule
			return fmt.Errorf("%s was not started with etcd's flags. Next: pass its configuration file with --config", n.Name)
		}
		n.IPs = a.IPs
		n.MessagingPort = a.MessagingPort
		n.ClientPort = a.ClientPort
		n.AdminPort = a.AdminPort
		n.EtcdPort = a.ClientPort
	}
	return nil
}
