// Package address defines the format of node addresses in the replicated log. An address is a
// single line of text, which package core treats as opaque:
//
//	10.0.0.1,10.1.0.1 client=4000 messaging=4010 admin=4020 admin_ip=10.0.0.1
//
// Fields with zero values are omitted. Unknown fields are ignored, so that future versions can add
// new ones.
//
// A node also announces its address in each handshake with a peer. Only an announcement has the fields
// etcd and etcd_urls. The membership has no space for them, and a node whose recorded address changes
// may consider itself relocated (see core.Node.Relocated).
//
// A host may be an IP address or a host name. Resolver resolves host names.
package address

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Maximum lengths of a formatted address.
const (
	MaxBytes          = 255  // in the log
	MaxAnnouncedBytes = 3072 // in a handshake
)

// Address holds the hosts and ports at which others reach a node. The fields correspond to the options
// in the node's section of the configuration file.
type Address struct {
	IPs           []string // IP addresses or host names
	ClientPort    int
	MessagingPort int
	AdminPort     int      // 0 if the node has no admin port
	AdminIP       string   // defaults to 127.0.0.1
	EtcdPort      int      // 0 if the node has no etcd port, or the port is unknown
	EtcdURLs      []string // replaces the URLs that follow from IPs and EtcdPort
}

// String formats the address in the form accepted by Parse. It returns "" if IPs is empty.
func (a Address) String() string {
	if len(a.IPs) == 0 {
		return ""
	}
	text := strings.Join(a.IPs, ",") + field("client", a.ClientPort) + field("messaging", a.MessagingPort) + field("admin", a.AdminPort)
	if a.AdminIP != "" {
		text += " admin_ip=" + a.AdminIP
	}
	if len(a.EtcdURLs) > 0 {
		text += " etcd_urls=" + strings.Join(a.EtcdURLs, ",")
	}
	return text + field("etcd", a.EtcdPort)
}

func field(name string, port int) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf(" %s=%d", name, port)
}

// Parse parses an address produced by String. It returns the zero Address if text is empty or if
// there is an error.
func Parse(text string) (Address, error) { return parse(text, MaxBytes) }

// ParseAnnounced is like Parse, but accepts up to MaxAnnouncedBytes.
func ParseAnnounced(text string) (Address, error) { return parse(text, MaxAnnouncedBytes) }

func parse(text string, limit int) (Address, error) {
	if text == "" {
		return Address{}, nil
	}
	if len(text) > limit {
		return Address{}, fmt.Errorf("address is %d bytes long, but at most %d are allowed: list fewer or shorter names in the ip option", len(text), limit)
	}
	var a Address
	if err := a.read(strings.Split(text, " ")); err != nil {
		return Address{}, fmt.Errorf("address %q: %w", text, err)
	}
	return a, nil
}

func (a *Address) read(fields []string) error {
	a.IPs = strings.Split(fields[0], ",")
	for _, ip := range a.IPs {
		if err := checkHost(ip); err != nil {
			return err
		}
	}
	for _, f := range fields[1:] {
		if err := a.set(f); err != nil {
			return err
		}
	}
	return nil
}

func (a *Address) set(field string) (err error) {
	switch name, value, _ := strings.Cut(field, "="); name {
	case "client":
		a.ClientPort, err = port(value)
	case "messaging":
		a.MessagingPort, err = port(value)
	case "admin":
		a.AdminPort, err = port(value)
	case "etcd":
		a.EtcdPort, err = port(value)
	case "etcd_urls":
		a.EtcdURLs = strings.Split(value, ",")
		err = CheckURLs(a.EtcdURLs)
	case "admin_ip":
		a.AdminIP = value
		err = checkHost(value)
	}
	return err
}

func port(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q is not a valid port", text)
	}
	return int(n), nil
}

// checkHost rejects empty hosts and characters that could inject text into a log line or a
// configuration file.
func checkHost(host string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_%"
	if host == "" || strings.Trim(host, allowed) != "" {
		return fmt.Errorf("%q is neither an IP address nor a host name", host)
	}
	return nil
}

// Messaging returns the host:port address of the messaging port for each dialable host, or nil if the
// port is 0.
func (a Address) Messaging() []string {
	if a.MessagingPort == 0 {
		return nil
	}
	return Join(a.IPs, a.MessagingPort)
}

// SeenFrom returns a copy of a that this machine can dial, given the two ends of the connection on which a
// was announced. The remote host replaces a wildcard, and the loopback addresses of another machine.
func (a Address) SeenFrom(local, remote net.Addr) Address {
	own, _, _ := net.SplitHostPort(local.String()) // on error, the empty host matches no other
	host, _, err := net.SplitHostPort(remote.String())
	elsewhere := host != own && !Loopback(host)
	if err == nil && (slices.ContainsFunc(a.IPs, Wildcard) || elsewhere && OnlyLoopback(a.IPs)) {
		a.IPs = []string{host}
	}
	return a
}

// nodeName matches words that are joined by dots.
var nodeName = regexp.MustCompile(`^[A-Za-z0-9_:-]+(\.[A-Za-z0-9_:-]+)*$`)

// ValidNodeName reports whether name can be the name of a node's section in a configuration file.
func ValidNodeName(name string) bool {
	return len(name) <= 255 && name != "global" && nodeName.MatchString(name)
}
