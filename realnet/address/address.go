// Package address defines how the replicated log says where a node is: one line of text,
// which package core carries without reading it.
//
//	10.0.0.1,10.1.0.1 client=4000 messaging=4010 admin=4020 admin_ip=10.0.0.1
//
// What is zero is left out. A field of an unknown name is skipped, so that a later build may add one.
//
// A host may be a name; Resolver finds its addresses.
package address

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// MaxBytes is the length of the longest text.
const MaxBytes = 255

// Address is where a node listens, in the terms of its section of the configuration file.
type Address struct {
	IPs           []string // or host names
	ClientPort    int
	MessagingPort int
	AdminPort     int    // 0: no admin listener
	AdminIP       string // empty: 127.0.0.1
}

// String returns the text that Parse reads; "" if there is no IP.
func (a Address) String() string {
	if len(a.IPs) == 0 {
		return ""
	}
	text := strings.Join(a.IPs, ",") + field("client", a.ClientPort) + field("messaging", a.MessagingPort) + field("admin", a.AdminPort)
	if a.AdminIP != "" {
		text += " admin_ip=" + a.AdminIP
	}
	return text
}

func field(name string, port int) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf(" %s=%d", name, port)
}

// Parse reads what String wrote. The empty text is the zero Address, which it also returns with an error.
func Parse(text string) (Address, error) {
	if text == "" {
		return Address{}, nil
	}
	if len(text) > MaxBytes {
		return Address{}, fmt.Errorf("an address of %d bytes: at most %d are allowed, so list fewer or shorter names in ip", len(text), MaxBytes)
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
	case "admin_ip":
		a.AdminIP, err = value, checkHost(value)
	}
	return err
}

func port(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q is no port", text)
	}
	return int(n), nil
}

// checkHost keeps out what would be more than a host in a log line or a configuration file.
func checkHost(host string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_%"
	if host == "" || strings.Trim(host, allowed) != "" {
		return fmt.Errorf("%q is neither an IP address nor a host name", host)
	}
	return nil
}

// Client lists the client port on every IP, as host:port.
func (a Address) Client() []string { return a.withPort(a.ClientPort) }

// Messaging lists the messaging port on every IP, as host:port.
func (a Address) Messaging() []string { return a.withPort(a.MessagingPort) }

func (a Address) withPort(port int) (all []string) {
	if port == 0 {
		return nil
	}
	for _, ip := range a.IPs {
		all = append(all, net.JoinHostPort(ip, strconv.Itoa(port)))
	}
	return all
}

// Wildcard reports whether ip is 0.0.0.0 or ::, which other machines can't dial.
func Wildcard(ip string) bool { return net.ParseIP(ip).IsUnspecified() }

// SeenFrom replaces the IPs by the host of remote if one of them is a wildcard.
func (a Address) SeenFrom(remote net.Addr) Address {
	if host, _, err := net.SplitHostPort(remote.String()); err == nil && slices.ContainsFunc(a.IPs, Wildcard) {
		a.IPs = []string{host}
	}
	return a
}
