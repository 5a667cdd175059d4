// Package site recognizes HTTP requests that a third-party web page may have sent through a
// browser. The admin port and the etcd port share it.
package site

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
)

// ErrCrossSite is wrapped by all errors of this package.
var ErrCrossSite = errors.New("possible cross-site request")

// CheckOrigin rejects a request that a browser has marked as cross-origin.
func CheckOrigin(r *http.Request) error {
	// CrossOriginProtection allows all GET requests, so check the request as if it were a POST.
	if new(http.CrossOriginProtection).Check(&http.Request{Method: http.MethodPost, Host: r.Host, URL: r.URL, Header: r.Header}) != nil {
		return fmt.Errorf("%w: the Origin header does not match this port", ErrCrossSite)
	}
	return nil
}

// CheckHost rejects a request whose host is not an IP address, localhost or one of the given names.
// This prevents DNS rebinding, in which an attacker points a host name at this machine so that the
// attacker's page appears to have the same origin. As in a certificate, a leading * matches one label.
func CheckHost(r *http.Request, names []string) error {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	_, domain, _ := strings.Cut(host, ".")
	isHost := func(name string) bool {
		return name != "" && (strings.EqualFold(name, host) || strings.EqualFold(name, "*."+domain))
	}
	if net.ParseIP(host) == nil && !isHost("localhost") && !slices.ContainsFunc(names, isHost) {
		return fmt.Errorf("%w: the Host header is neither an IP address nor a configured name of this node", ErrCrossSite)
	}
	return nil
}
