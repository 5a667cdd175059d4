package etcdflags

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// keepStoredName gives the only member of a cluster the name in its log. A Deployment passes the name of its pod, which
// changes at each restart. In a larger cluster, another name suggests the disk of another member, and is refused later.
func (s *settings) keepStoredName(cfg *config.Config, stored string) {
	n := &cfg.Nodes[0]
	if stored == "" || stored == n.Name || len(cfg.Nodes) > 1 {
		return
	}
	owner := *n
	owner.Name = stored
	if offline.IsOnlyMember(&owner, cfg.ClusterID) {
		s.warn("--name is %s, but the node keeps the name %s, which is in its files", n.Name, stored)
		*n = owner
	}
}

// probeConfig returns the TLS configuration for connecting to the peer URLs, or nil if they use plaintext.
func probeConfig(cfg *config.Config) (*tls.Config, error) {
	n := &cfg.Nodes[0]
	if n.TLSCert == "" {
		return nil, nil
	}
	if cfg.TLS.PeerRule.Unverified {
		return &tls.Config{InsecureSkipVerify: true}, nil
	}
	files, err := certs.Open(cmp.Or(cfg.TLS.PeerClientPaths, certs.Paths{CA: cfg.TLS.CA, Cert: n.TLSCert, Key: n.TLSKey}), "")
	if err != nil {
		return nil, err
	}
	return files.ClientConfig(cfg.TLS.Protocol, true), nil
}

// probeTimeout limits the wait for the peer URL of another member.
const probeTimeout = 2 * time.Second

// refuseEtcdPeers returns an error if one of the other members runs etcd. Safety does not depend on the check,
// because a node never bootstraps without all members. Without the check, the node would wait forever.
func refuseEtcdPeers(others []config.Node, peerTLS *tls.Config) error {
	client := http.Client{
		Timeout:   probeTimeout,
		Transport: &http.Transport{TLSClientConfig: peerTLS, DisableKeepAlives: true},
	}
	scheme := "http://"
	if peerTLS != nil {
		scheme = "https://"
	}
	var probes errgroup.Group
	for _, n := range others {
		url := scheme + n.Address().Messaging()[0]
		probes.Go(func() error {
			if !runsEtcd(&client, url) {
				return nil
			}
			return fmt.Errorf("member %s at %s runs etcd. Arakoon cannot replace members one at a time, because its "+
				"peer protocol differs. Nothing was changed. Next: start etcd here again, and move the whole cluster "+
				"with a snapshot: see docs/guides/migrating-from-etcd.md", n.Name, url)
		})
	}
	return probes.Wait()
}

// runsEtcd reports whether a peer URL serves the version of etcd.
func runsEtcd(client *http.Client, url string) bool {
	response, err := client.Get(url + "/version")
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	var version struct{ EtcdServer string }
	return json.NewDecoder(io.LimitReader(response.Body, 1<<10)).Decode(&version) == nil && version.EtcdServer != ""
}

// inContainer reports whether the process runs under Kubernetes, Docker or Podman, or is the first of its container.
func inContainer() bool {
	_, docker := os.Stat("/.dockerenv")
	_, podman := os.Stat("/run/.containerenv")
	return docker == nil || podman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "" || os.Getpid() == 1
}
