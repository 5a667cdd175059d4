package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Listen holds the host:port addresses on which the ports of a node listen. A port whose list is
// empty listens at its advertised address. These addresses are never sent to another node.
type Listen struct {
	Client, Messaging, Admin, Etcd []string
	// Metrics serves only the metrics and etcd's probes, and requires an etcd port. Only etcd's flags set it.
	Metrics []string
}

// Hosts returns the host of each address.
func (l Listen) Hosts() (all []string) {
	for _, entry := range slices.Concat(l.Client, l.Messaging, l.Admin, l.Etcd) {
		host, _, _ := net.SplitHostPort(entry) // on error, the host is empty
		all = append(all, host)
	}
	return all
}

// Wildcard reports whether ip is 0.0.0.0 or ::, which other machines cannot dial.
func Wildcard(ip string) bool { return net.ParseIP(ip).IsUnspecified() }

// Loopback reports whether host leads every machine to itself.
func Loopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// OnlyLoopback reports whether all hosts are loopback addresses.
func OnlyLoopback(hosts []string) bool {
	return !slices.ContainsFunc(hosts, func(host string) bool { return !Loopback(host) })
}

// Dialable returns those hosts of a node that others should dial. Loopback addresses are omitted
// unless the node has no other host, because they would lead another machine to its own node.
func Dialable(hosts []string) []string {
	if OnlyLoopback(hosts) {
		return hosts
	}
	return slices.DeleteFunc(slices.Clone(hosts), Loopback)
}

// Join returns the host:port address of each dialable host.
func Join(hosts []string, port int) (all []string) {
	for _, host := range Dialable(hosts) {
		all = append(all, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return all
}

// Advertised returns hosts with the name of this machine in place of a wildcard. A wildcard in a
// configuration file can only refer to the machine that reads the file.
func Advertised(hosts []string) []string {
	if !slices.ContainsFunc(hosts, Wildcard) {
		return hosts
	}
	name, _ := os.Hostname() // on error, the name is empty
	return append(slices.DeleteFunc(slices.Clone(hosts), Wildcard), cmp.Or(name, "localhost"))
}

// URLs returns the HTTP or HTTPS URLs of a port of the node, or nil if port is 0.
func (a Address) URLs(port int, encrypted bool) (all []string) {
	if port == 0 {
		return nil
	}
	scheme := "http"
	if encrypted {
		scheme = "https"
	}
	for _, host := range Join(Advertised(a.IPs), port) {
		all = append(all, (&url.URL{Scheme: scheme, Host: host}).String())
	}
	return all
}

// ClientURLs returns the URLs at which etcd clients reach the node, or nil if it has no etcd port.
func (a Address) ClientURLs(encrypted bool) []string {
	if len(a.EtcdURLs) > 0 {
		return a.EtcdURLs
	}
	return a.URLs(a.EtcdPort, encrypted)
}

// EtcdHosts returns the hosts in ClientURLs.
func (a Address) EtcdHosts() (all []string) {
	for _, text := range a.ClientURLs(false) {
		if u, err := url.Parse(text); err == nil && !socketURL.MatchString(text) {
			all = append(all, u.Hostname())
		}
	}
	return all
}

// CheckURLs returns an error unless each URL has the form http[s]://HOST[:PORT] without a wildcard.
func CheckURLs(urls []string) error {
	for _, text := range urls {
		if socketURL.MatchString(text) {
			continue
		}
		u, err := url.Parse(text)
		if err != nil || !slices.Contains([]string{"http://" + u.Host, "https://" + u.Host}, strings.TrimSuffix(text, "/")) {
			return fmt.Errorf("%q is neither http://HOST:PORT nor https://HOST:PORT", text)
		}
		number, _ := port(cmp.Or(u.Port(), "80")) // 0 if the port is invalid
		if number == 0 || Wildcard(u.Hostname()) || checkHost(u.Hostname()) != nil {
			return fmt.Errorf("clients cannot connect to %q", text)
		}
	}
	return nil
}

// FromPeerURLs returns the address of a node whose messaging port has the given URLs. They must have the form
// http[s]://HOST:PORT, and the same port.
func FromPeerURLs(urls []string) (Address, error) {
	var a Address
	for _, text := range urls {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Path != "" {
			return Address{}, fmt.Errorf("%.300q is neither http://HOST:PORT nor https://HOST:PORT", text)
		}
		number, _ := port(u.Port()) // 0 if the port is invalid
		if number == 0 || Wildcard(u.Hostname()) || checkHost(u.Hostname()) != nil {
			return Address{}, fmt.Errorf("peers cannot connect to %.300q", text)
		}
		if len(a.IPs) > 0 && number != a.MessagingPort {
			return Address{}, errors.New("the peer URLs of a member must have the same port")
		}
		a.IPs = append(a.IPs, u.Hostname())
		a.MessagingPort = number
	}
	if len(urls) == 0 {
		return Address{}, errors.New("a member needs a peer URL")
	}
	return Parse(a.String())
}

// SameEndpoint reports whether two formatted addresses have the same messaging port on a host that both list. It
// ignores the case of a name and the spelling of an IP address, but does not resolve names.
func SameEndpoint(a, b string) bool {
	return shareEndpoint(a, b, func(host string) []string { return []string{canonicalHost(host)} })
}

// lookupTimeout limits each lookup of SameResolvedEndpoint.
const lookupTimeout = 3 * time.Second

// SameResolvedEndpoint is like SameEndpoint, but also compares the IP addresses of host names, as etcd does. It may
// block for a few seconds per name. A name that cannot be resolved equals only itself.
func SameResolvedEndpoint(a, b string) bool {
	return SameEndpoint(a, b) || shareEndpoint(a, b, resolve)
}

// Resolves reports whether every host of a formatted address can be resolved. It may block like SameResolvedEndpoint.
func Resolves(formatted string) bool {
	a, _ := ParseAnnounced(formatted) // an invalid address has no hosts
	return !slices.ContainsFunc(a.IPs, func(host string) bool { return len(resolve(host)) == 0 })
}

// resolve returns the IP addresses of a host, or nil if it cannot be resolved within a few seconds.
func resolve(host string) (ips []string) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupHost(ctx, host) // the result is empty after an error
	for _, ip := range found {
		ips = append(ips, canonicalHost(ip))
	}
	return ips
}

// shareEndpoint reports whether two formatted addresses have the same messaging port, and hosts with a common spelling.
func shareEndpoint(a, b string, spellings func(host string) []string) bool {
	first, _ := ParseAnnounced(a) // an invalid address has no endpoints
	second, _ := ParseAnnounced(b)
	if first.MessagingPort == 0 || first.MessagingPort != second.MessagingPort {
		return false
	}
	var known []string
	for _, host := range Dialable(first.IPs) {
		known = append(known, spellings(host)...)
	}
	isKnown := func(spelling string) bool { return slices.Contains(known, spelling) }
	return slices.ContainsFunc(Dialable(second.IPs), func(host string) bool { return slices.ContainsFunc(spellings(host), isKnown) })
}

func canonicalHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(host)
}

// SocketPrefix begins a listening address that is the path of a Unix socket.
const SocketPrefix = "unix://"

// socketURL matches the URL of a Unix socket. The encoding of an Address permits no space or comma in it.
var socketURL = regexp.MustCompile(`^unixs?://[[:graph:]]+$`)

// LocalOnly reports whether only this machine can connect to a listening address.
func LocalOnly(listen string) bool {
	host, _, _ := net.SplitHostPort(listen) // on error, the host is empty
	return strings.HasPrefix(listen, SocketPrefix) || host == "localhost" || net.ParseIP(host).IsLoopback()
}
