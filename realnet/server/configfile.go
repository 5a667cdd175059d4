package server

import (
	"path/filepath"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// ConfigOf returns the settings that a configuration file specifies for its node n. Relative paths are
// resolved against the working directory.
func ConfigOf(file *config.Config, n *config.Node) (Config, error) {
	c := Config{
		ClusterID: file.ClusterID, Name: n.Name, Nodes: NodesOf(file), StoreFile: n.StoreFile(),
		Settings: file.Settings, NodeSettings: n.NodeSettings,
	}
	config.SetDefaults(&c.Settings, &c.NodeSettings)
	if t := &file.TLS; n.TLSCert != "" || t.ServicePaths.Cert != "" {
		c.TLS = TLS{
			Paths: certs.Paths{CA: t.CA, Cert: n.TLSCert, Key: n.TLSKey}, Protocol: t.Protocol, Optional: t.Optional,
			Service: t.Service, ValidateService: t.ValidateService, Admin: t.Admin, ValidateAdmin: t.ValidateAdmin,
			EtcdTLS: t.EtcdTLS,
		}
	}
	for _, d := range []struct {
		path string
		to   *string
	}{
		{n.Home, &c.Home}, {n.TLogDir, &c.TLogDir}, {n.TLXDir, &c.TLXDir},
		{n.StoreDir(), &c.StoreDir}, {n.HeadDir, &c.HeadDir},
	} {
		abs, err := filepath.Abs(d.path)
		if err != nil {
			return c, err
		}
		*d.to = abs
	}
	return c, nil
}

// NodesOf returns the nodes of a configuration file in the form that the peer transport uses.
func NodesOf(file *config.Config) (nodes peer.Nodes) {
	for _, m := range file.Nodes {
		nodes = append(nodes, peer.Node{
			Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort, EtcdPort: m.EtcdPort,
			AdminPort: m.AdminPort, AdminIP: m.AdminIP, Datacentre: m.Datacentre, Learner: m.Learner, Witness: m.Witness,
			EtcdURLs: m.EtcdURLs, Listen: m.Listen, VerifiedHosts: file.VerifiedHosts(&m),
		})
	}
	return nodes
}
