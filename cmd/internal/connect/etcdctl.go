package connect

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// useEtcdctlEndpoints fills in the global flags from the variables of etcdctl, and reports whether they name a cluster.
func useEtcdctlEndpoints(a *term.App) bool {
	endpoints := strings.FieldsFunc(os.Getenv("ETCDCTL_ENDPOINTS"), func(r rune) bool { return r == ',' || r == ' ' })
	if len(endpoints) == 0 {
		return false
	}
	// As in etcdctl, the scheme decides on TLS, and the certificates decide only if there is no scheme.
	useEtcdctlCredentials(a, !strings.HasPrefix(endpoints[0], "http://"))
	for _, e := range endpoints {
		if a.Flags.TLS.CA != "" && !strings.Contains(e, "://") {
			e = "https://" + e
		}
		a.Flags.Endpoints = append(a.Flags.Endpoints, e)
	}
	return true
}

// useEtcdctlCredentials fills in the flags for the user and, if withTLS is set, for TLS. Arakoon's own flags and
// variables take precedence.
func useEtcdctlCredentials(a *term.App, withTLS bool) {
	f := &a.Flags
	if withTLS {
		f.TLS.CA = cmp.Or(f.TLS.CA, os.Getenv("ETCDCTL_CACERT"))
	}
	if withTLS && f.TLS.Cert == "" && f.TLS.Key == "" {
		f.TLS.Cert = os.Getenv("ETCDCTL_CERT")
		f.TLS.Key = os.Getenv("ETCDCTL_KEY")
	}
	if f.User != "" || f.TokenFile != "" {
		return
	}
	f.User = os.Getenv("ETCDCTL_USER")
	if password := os.Getenv("ETCDCTL_PASSWORD"); f.User != "" && password != "" {
		f.User += ":" + password
	}
}

// ForStoppedNode returns the configuration with which a command for a stopped node queries the other members. With
// etcd's flags, the command uses the credentials of the caller, or else the certificate that the node itself would present.
func ForStoppedNode(a *term.App, node *config.Config) (*config.Config, error) {
	if !node.Nodes[0].EtcdFlags {
		return LoadClient(a, node.File)
	}
	useEtcdctlCredentials(a, true)
	cfg := &config.Config{File: node.File, ClusterID: node.ClusterID, Nodes: node.Nodes}
	if own := cmp.Or(node.TLS.ServiceClientPaths, node.TLS.ServicePaths); node.TLS.Service && own.CA != "" {
		cfg.TLS = config.TLS{CA: own.CA, Cert: own.Cert, Key: own.Key, Service: true}
	}
	if cmp.Or(cfg.TLS.CA, a.Flags.TLS.CA) != "" { // the certificates name hosts instead of nodes
		for _, n := range node.Nodes {
			cfg.TLS.Hosts = slices.Concat(cfg.TLS.Hosts, n.IPs, node.VerifiedHosts(&n))
		}
	}
	return cfg, applyCredentials(a, cfg)
}
