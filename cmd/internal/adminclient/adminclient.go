// Package adminclient is an HTTP client for the admin port of a node. It is used by the commands
// that inspect or control a node, and by code that runs local clusters.
package adminclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// ErrNoAdminPort is returned if the node's section of the configuration file has no admin_port.
var ErrNoAdminPort = errors.New("this command requires the admin port, but there is no admin_port in the configuration, " +
	"and the node has reported none. A node reports its admin port once it has joined a cluster")

// ErrLoopbackOnly is returned if the node runs on another machine and its admin port listens only
// on the loopback interface, which is the default.
var ErrLoopbackOnly = errors.New("the admin port only accepts local connections: run the command on the node's machine, or set admin_ip for the node")

// maxResponseBytes is the maximum number of bytes that are read from a response body.
const maxResponseBytes = 4 << 20

// StatusError is returned when a node responds with an HTTP status other than 200.
type StatusError struct {
	Node, Text string
	Status     int    // HTTP status code
	Reason     string // string form of a core.Reason, or empty if the response has no reason
}

// Error returns the node name and the response text.
func (e *StatusError) Error() string { return "node " + e.Node + ": " + e.Text }

// Is reports whether the error matches target. A request that was rejected because the caller is
// unauthenticated or lacks a role matches client.ErrDenied.
func (e *StatusError) Is(target error) bool {
	return target == client.ErrDenied && e.Reason == admin.ReasonDenied
}

// Request sends an HTTP request to the admin port of node n and returns the response body. If the
// status is not 200, it returns the body together with a *StatusError. If the node cannot be
// reached, the error wraps client.ErrUnavailable, client.ErrTLS or ErrLoopbackOnly.
func Request(ctx context.Context, cfg *config.Config, method string, n *config.Node, path string) ([]byte, error) {
	resp, err := connect(ctx, cfg, method, n, path)
	if err != nil {
		return nil, err
	}
	return readResponse(n, resp)
}

// Stream is like Request, but returns the body of a successful response before it has ended. The
// caller must close the body.
func Stream(ctx context.Context, cfg *config.Config, method string, n *config.Node, path string) (io.ReadCloser, error) {
	resp, err := connect(ctx, cfg, method, n, path)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		_, err := readResponse(n, resp)
		return nil, err
	}
	return resp.Body, nil
}

// Get returns a node's response to a GET request, whatever its status. The caller must close the
// body. An error means that the node could not be reached, and is as described for Request.
func Get(ctx context.Context, cfg *config.Config, n *config.Node, path string) (*http.Response, error) {
	resp, err := connect(ctx, cfg, http.MethodGet, n, path)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusMisdirectedRequest || resp.StatusCode == http.StatusUpgradeRequired {
		_, err := readResponse(n, resp)
		return nil, err
	}
	return resp, nil
}

func connect(ctx context.Context, cfg *config.Config, method string, n *config.Node, path string) (*http.Response, error) {
	if n.AdminPort == 0 {
		return nil, fmt.Errorf("node %s: %w", n.Name, ErrNoAdminPort)
	}
	dialer, err := cfg.AdminDialer()
	if err != nil {
		return nil, err
	}
	resp, err := send(ctx, dialer, cfg, method, n, path)
	if err != nil {
		return nil, connectError(n, certs.Explain(err))
	}
	return resp, nil
}

func readResponse(n *config.Node, resp *http.Response) ([]byte, error) {
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", n.Name, err)
	}
	if resp.StatusCode == http.StatusMisdirectedRequest {
		return nil, connectError(n, errors.New(strings.TrimSpace(string(body))))
	}
	if resp.StatusCode == http.StatusUpgradeRequired {
		return nil, connectError(n, &certs.Error{Reason: certs.PeerUsesTLS})
	}
	if resp.StatusCode != http.StatusOK {
		return body, &StatusError{Node: n.Name, Text: strings.TrimSpace(string(body)), Status: resp.StatusCode, Reason: resp.Header.Get(admin.ReasonHeader)}
	}
	return body, nil
}

// send sends the request on a new connection. The URL always uses the http scheme, because the
// dialer performs the TLS handshake if TLS is configured.
func send(ctx context.Context, dialer certs.Dialer, cfg *config.Config, method string, n *config.Node, path string) (*http.Response, error) {
	host := n.AdminHost()
	// A node that listens on all interfaces is reachable at its first configured address.
	if net.ParseIP(host).IsUnspecified() {
		host = address.Dialable(n.IPs)[0]
	}
	address := net.JoinHostPort(host, strconv.Itoa(n.AdminPort))
	req, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	// The node refuses host names that it does not know, such as an alias that only this machine
	// uses. NodeHeader identifies the node instead.
	if net.ParseIP(host) == nil {
		req.Host = "localhost"
	}
	req.Header.Set(admin.ClusterHeader, cfg.ClusterID)
	usesCertificate := dialer.TLS != nil && cfg.TLS.Cert != "" && cfg.Login == nil
	if token := cfg.CurrentToken(); token != "" && !usesCertificate {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	req.Header.Set(admin.NodeHeader, n.Name)
	dial := func(context.Context, string, string) (net.Conn, error) { return dialer.Dial(ctx, n.Name, address) }
	return (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
}

// connectError wraps a connection failure in ErrLoopbackOnly, client.ErrTLS or
// client.ErrUnavailable, depending on its likely cause.
func connectError(n *config.Node, err error) error {
	if net.ParseIP(n.AdminHost()).IsLoopback() && !IsLocal(n) {
		return fmt.Errorf("node %s: %w (%w)", n.Name, ErrLoopbackOnly, err)
	}
	if errors.As(err, new(*certs.Error)) {
		return fmt.Errorf("node %s: %w: %w", n.Name, client.ErrTLS, err)
	}
	return fmt.Errorf("node %s: %w: %w", n.Name, client.ErrUnavailable, err)
}

// IsLocal reports whether any address of the node belongs to this machine.
func IsLocal(n *config.Node) bool {
	own, _ := net.InterfaceAddrs() // on error, only loopback addresses count as local
	for _, name := range address.Dialable(n.IPs) {
		addresses, _ := net.LookupIP(name) // names that do not resolve are skipped
		for _, ip := range addresses {
			if ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") }) {
				return true
			}
		}
	}
	return false
}

// Status fetches the status page of a node. If brief is true, the page omits the state of the
// store, so the node does not need to open a read view.
func Status(ctx context.Context, cfg *config.Config, n *config.Node, brief bool) (page admin.StatusPage, err error) {
	path := "/statusz"
	if brief {
		path += "?brief"
	}
	body, err := Request(ctx, cfg, http.MethodGet, n, path)
	if err != nil {
		return page, err
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return page, fmt.Errorf("node %s: invalid response from %s: %w", n.Name, path, err)
	}
	return page, nil
}
