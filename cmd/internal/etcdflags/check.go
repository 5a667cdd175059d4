package etcdflags

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// checkPeerCertificate returns an error unless the other nodes would accept the certificate of the local node.
// It returns the TLS configuration for connecting to the peer URLs, or nil if they use plaintext.
func checkPeerCertificate(cfg *config.Config) (*tls.Config, error) {
	n := &cfg.Nodes[0]
	if n.TLSCert == "" {
		return nil, nil
	}
	peers, err := certs.Open(certs.Paths{CA: cfg.TLS.CA, Cert: n.TLSCert, Key: n.TLSKey}, n.Name)
	if err != nil {
		return nil, err
	}
	if e, ok := errors.AsType[*certs.Error](peers.Current().Check(n.Name)); ok {
		return nil, fmt.Errorf("--peer-cert-file %s: %v (%s). Members cannot share a certificate name. Next: let the "+
			"peer CA issue a certificate with the common name %s, for both server and client authentication",
			n.TLSCert, e.Reason, e.Detail, n.Name)
	}
	// Nodes present their peer certificates to each other's client URLs. With two CAs, the issuer of client
	// certificates could also create identities that count as nodes there.
	clients, err := certs.Open(certs.Paths{CA: cmp.Or(n.ServiceTLS.CA, cfg.TLS.CA)}, "")
	if err == nil && !clients.Current().Pool.Equal(peers.Current().Pool) {
		err = errors.New("--trusted-ca-file and --peer-trusted-ca-file hold different CAs, which is not supported. " +
			"Next: issue the certificates of clients and peers from one CA")
	}
	return peers.ClientConfig(cfg.TLS.Protocol, true), err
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
