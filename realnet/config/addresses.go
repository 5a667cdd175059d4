package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

// maxURLBytes limits etcd_urls, so that the URLs fit into a node's announcement beside its other addresses.
const maxURLBytes = 2048

func validHost(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || hostName.MatchString(host)
}

// CheckClientHosts returns an error unless hosts is a valid value of client_hosts.
func CheckClientHosts(hosts []string) error {
	for _, host := range hosts {
		if net.ParseIP(host) == nil && !hostName.MatchString(strings.TrimPrefix(host, "*.")) || address.Wildcard(host) {
			return fmt.Errorf("%q is not a host name or an address that clients can dial", host)
		}
	}
	return nil
}

// CertificateHosts returns the host names and addresses that a certificate for node n must cover when it
// is issued or renewed. The result may contain duplicates.
func (c *Config) CertificateHosts(n *Node) []string {
	hosts := slices.Concat(n.IPs, c.VerifiedHosts(n))
	if n.AdminHost() != "127.0.0.1" {
		hosts = append(hosts, n.AdminIP)
	}
	return slices.DeleteFunc(hosts, address.Wildcard)
}

// VerifiedHosts returns the hosts that clients look for in the certificate of node n. Nodes and clients of
// the native protocol verify only the node's name, so the ip option matters only for an etcd port.
func (c *Config) VerifiedHosts(n *Node) []string {
	return slices.Concat(n.EtcdAddress().EtcdHosts(), c.ClientHosts)
}

// EtcdAddress returns the advertised address of the node's etcd port.
func (n *Node) EtcdAddress() address.Address {
	return address.Address{IPs: n.IPs, EtcdPort: n.EtcdPort, EtcdURLs: n.EtcdURLs}
}

func (l *loader) clientHosts(global *Section) []string {
	hosts := l.list(global, "client_hosts")
	if err := CheckClientHosts(hosts); err != nil {
		l.fail(l.line(global, "client_hosts"), ExitConfig, "client_hosts: "+err.Error(), "list hosts without scheme or port")
	}
	return hosts
}

// etcdURLs reads etcd_urls. The other addresses of n must have been read.
func (l *loader) etcdURLs(n *Node, s *Section) []string {
	urls := l.list(s, "etcd_urls")
	line := l.line(s, "etcd_urls")
	switch err := address.CheckURLs(urls); {
	case err != nil:
		l.fail(line, ExitConfig, "etcd_urls: "+err.Error(), "list the URLs that clients dial, and use etcd_listen for listening")
	case len(strings.Join(urls, ",")) > maxURLBytes:
		l.fail(line, ExitConfig, fmt.Sprintf("etcd_urls is longer than %d bytes", maxURLBytes), "list fewer URLs")
	case len(urls) > 0 && n.EtcdPort == 0:
		l.missing(s, "etcd_port")
	case len(urls) > 0:
		return urls
	case n.EtcdPort != 0 && !l.client && slices.ContainsFunc(n.IPs, address.Wildcard):
		l.warn(l.line(s, "ip"), "ip is a wildcard, so node %s may advertise the name of its machine to etcd clients. "+
			"Next: set etcd_urls to the URL that they dial", n.Name)
	}
	return nil
}

// listen reads the option NAME_listen as host:port addresses. port is the value of NAME_port.
func (l *loader) listen(s *Section, name string, port int) (all []string) {
	key := name + "_listen"
	for _, entry := range l.list(s, key) {
		if port == 0 {
			l.missing(s, name+"_port")
		}
		if validHost(entry) {
			entry = net.JoinHostPort(entry, strconv.Itoa(port))
		}
		host, text, _ := net.SplitHostPort(entry) // on error, both are empty
		number, err := strconv.ParseUint(text, 10, 16)
		if err != nil || !validHost(host) || number == 0 {
			l.fail(l.line(s, key), ExitConfig, fmt.Sprintf("%s: %q is neither HOST nor HOST:PORT", key, entry),
				"write an address of this machine, or 0.0.0.0 for all of them")
		}
		if !slices.Contains(all, entry) {
			all = append(all, entry)
		}
	}
	return all
}
