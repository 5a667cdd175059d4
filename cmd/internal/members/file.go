package members

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// File returns the text of a configuration file for servers and clients. The members are taken from
// ms. All other options are copied from the file that cfg was loaded from, if there is one.
func File(cfg *config.Config, ms *clusterinfo.Membership) (string, error) {
	old := &config.File{}
	if cfg.File != "" {
		var err error
		if old, err = config.Open(cfg.File); err != nil {
			return "", err
		}
	}
	settings := global(copyOf(old, "global"), cfg.ClusterID, ms)
	// Without a file to copy from, a node would get the default period instead of the cluster's.
	if period := leasePeriod(ms); cfg.File == "" && period != 0 {
		settings.set("lease_period_ms", strconv.FormatInt(period.Milliseconds(), 10))
	}
	sections := []string{settings.String()}
	placed := slices.Clone(cfg.Nodes)
	for i := range ms.Members {
		s := member(copyOf(old, ms.Members[i].Name), &ms.Members[i])
		// If the member's etcd port is unknown, choose one as "arakoon config node" does.
		if n := missingNode(cfg, &ms.Members[i]); n != nil {
			n.EtcdPort = cmp.Or(ms.Members[i].EtcdPort, configfile.FreeEtcdPort(n, placed, configfile.UsualEtcdPort(cfg)))
			placed = append(placed, *n)
			s.set("etcd_port", when(n.EtcdPort != 0, strconv.Itoa(n.EtcdPort)))
		}
		// Use the paths at which "arakoon tls" stores node certificates.
		hasNodeCertificate := cfg.TLS.CA != "" && ms.Protection.Certificate != nil && !ms.Members[i].UsesEtcdFlags()
		if _, ok := s.Lookup("tls_cert"); !ok && hasNodeCertificate {
			s.set("tls_cert", filepath.Join(filepath.Dir(cfg.TLS.CA), s.Name+".crt"))
			s.set("tls_key", filepath.Join(filepath.Dir(cfg.TLS.CA), s.Name+".key"))
		}
		sections = append(sections, s.String())
	}
	// Keep all sections that do not describe a node. Also keep the sections of learners, because a
	// learner does not have to be a member.
	for _, s := range old.Sections {
		if n := cfg.Node(s.Name); s.Name != "global" && old.Section(s.Name) == s && ms.Find(s.Name) == nil && (n == nil || n.Learner) {
			sections = append(sections, copyOf(old, s.Name).String())
		}
	}
	return strings.Join(sections, "\n"), nil
}

// missingNode returns the addresses of a member that is missing from cfg and could serve etcd
// clients. It returns nil for any other member.
func missingNode(cfg *config.Config, m *clusterinfo.Member) *config.Node {
	if cfg.Node(m.Name) != nil || m.Witness || len(m.IPs) == 0 {
		return nil
	}
	return &config.Node{Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort, AdminPort: m.AdminPort}
}

// listed reports whether a member belongs in the "cluster" option. Joining nodes are included
// because clients must know about future voters. Witnesses are included because a configuration
// file cannot declare a witness as a learner.
func listed(m *clusterinfo.Member) bool { return m.Voter || m.Joining || m.Witness }

func global(s *section, id string, ms *clusterinfo.Membership) *section {
	var voters []string
	for i := range ms.Members {
		if listed(&ms.Members[i]) {
			voters = append(voters, ms.Members[i].Name)
		}
	}
	s.set("cluster", strings.Join(voters, ", "))
	s.set("cluster_id", id)
	s.set("cluster_incarnation", ms.Cluster)
	s.set("quorum_rule", when(ms.Rule != core.RuleMajority.String(), ms.Rule))
	// Remove the quorum option. It has no effect, and it is rejected if it exceeds the number of
	// voters.
	s.set("quorum", "")
	for _, key := range []string{"master", "preferred_masters"} {
		e, _ := s.Lookup(key)
		names := strings.Fields(strings.ReplaceAll(e.Value, ",", " "))
		s.set(key, strings.Join(slices.DeleteFunc(names, func(n string) bool { return !slices.Contains(voters, n) }), ", "))
	}
	return s
}

func member(s *section, m *clusterinfo.Member) *section {
	if len(m.IPs) > 0 {
		s.set("ip", strings.Join(m.IPs, ", "))
		s.set("client_port", strconv.Itoa(m.ClientPort))
		s.set("messaging_port", strconv.Itoa(m.MessagingPort))
		s.set("admin_port", when(m.AdminPort != 0 && !m.UsesEtcdFlags(), strconv.Itoa(m.AdminPort)))
		s.set("admin_ip", m.AdminIP)
	}
	if m.EtcdPort != 0 {
		s.set("etcd_port", strconv.Itoa(m.EtcdPort))
		s.set("etcd_urls", strings.Join(m.EtcdURLs, ", "))
	}
	s.set("datacentre", m.Datacentre)
	s.set("witness", when(m.Witness, "true"))
	s.set("learner", when(!listed(m), "true"))
	if _, ok := s.Lookup("home"); !ok {
		s.comment = "# The cluster does not store the directories of " + m.Name + ": check home before using this file on that node.\n"
		s.set("home", configfile.DefaultHome)
	}
	if _, ok := s.Lookup("log_level"); !ok {
		s.set("log_level", "info")
	}
	return s
}

func when(on bool, value string) string {
	if on {
		return value
	}
	return ""
}

// section is a section of the generated configuration file.
type section struct {
	config.Section
	comment string
}

func copyOf(f *config.File, name string) *section {
	s := &section{Section: config.Section{Name: name}}
	if old := f.Section(name); old != nil {
		for _, e := range old.Entries {
			s.set(e.Key, e.Value)
		}
	}
	return s
}

// set updates the value of key in place, or appends the key if it is missing. An empty value
// removes the key.
func (s *section) set(key, value string) {
	switch i := slices.IndexFunc(s.Entries, func(e config.Entry) bool { return e.Key == key }); {
	case i >= 0 && value == "":
		s.Entries = slices.Delete(s.Entries, i, i+1)
	case i >= 0:
		s.Entries[i].Value = value
	case value != "":
		s.Entries = append(s.Entries, config.Entry{Key: key, Value: value})
	}
}

func (s *section) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s[%s]\n", s.comment, s.Name)
	for _, e := range s.Entries {
		fmt.Fprintf(&b, "%s = %s\n", e.Key, e.Value)
	}
	return b.String()
}
