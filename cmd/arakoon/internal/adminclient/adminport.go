// Package adminclient talks to the admin port of a node: for the verbs that ask a
// node about itself, and for code that runs clusters of processes.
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

	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ErrNone says that a node's section of the configuration has no admin_port.
var ErrNone = errors.New("no admin_port in the configuration, which this needs")

// ErrOwnMachine says that a node's admin port is open to its own machine only, as it is
// by default, and that this isn't it.
var ErrOwnMachine = errors.New("its admin port is open to its own machine only: ask there, or give it an admin_ip")

// maxAnswer bounds what is read of an answer, in bytes.
const maxAnswer = 4 << 20

// Refusal is an answer other than 200: the node was reached.
type Refusal struct {
	Node, Text string
	Status     int    // of HTTP
	Reason     string // a core.Reason, as its String has it; "": the node gave none
}

// Error gives the node's name and its text.
func (e *Refusal) Error() string { return "node " + e.Node + ": " + e.Text }

// Is makes a refusal for lack of an identity or a role a client.ErrDenied.
func (e *Refusal) Is(target error) bool {
	return target == client.ErrDenied && e.Reason == admin.ReasonDenied
}

// Ask sends a request for a path to a node of a cluster and returns the body of the
// answer; with a *Refusal if it says anything but 200. client.ErrUnavailable,
// client.ErrTLS or ErrOwnMachine: the node wasn't reached.
func Ask(ctx context.Context, cfg *config.Config, method string, n *config.Node, path string) ([]byte, error) {
	if n.AdminPort == 0 {
		return nil, fmt.Errorf("node %s: %w", n.Name, ErrNone)
	}
	dialer, err := cfg.AdminDialer()
	if err != nil {
		return nil, err
	}
	resp, err := send(ctx, dialer, cfg.ClusterID, method, n, path)
	if err != nil {
		return nil, unreached(n, certs.Explain(err))
	}
	defer func() { _ = resp.Body.Close() }() // all was read
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", n.Name, err)
	}
	if resp.StatusCode == http.StatusMisdirectedRequest {
		return nil, unreached(n, errors.New(strings.TrimSpace(string(body))))
	}
	if resp.StatusCode == http.StatusUpgradeRequired {
		return nil, unreached(n, &certs.Error{Mistake: certs.SpeaksTLS})
	}
	if resp.StatusCode != http.StatusOK {
		return body, &Refusal{Node: n.Name, Text: strings.TrimSpace(string(body)), Status: resp.StatusCode, Reason: resp.Header.Get(admin.ReasonHeader)}
	}
	return body, nil
}

// send sends a request on a connection of its own. The dialer brings TLS along, if there is any.
func send(ctx context.Context, dialer certs.Dialer, cluster, method string, n *config.Node, path string) (*http.Response, error) {
	host := n.AdminHost()
	if net.ParseIP(host).IsUnspecified() { // it listens everywhere, so there too
		host = n.IPs[0]
	}
	address := net.JoinHostPort(host, strconv.Itoa(n.AdminPort))
	req, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set(admin.ClusterHeader, cluster)
	req.Header.Set(admin.NodeHeader, n.Name)
	dial := func(context.Context, string, string) (net.Conn, error) { return dialer.Dial(ctx, n.Name, address) }
	return (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
}

// unreached is the error of a node that wasn't reached.
func unreached(n *config.Node, err error) error {
	if net.ParseIP(n.AdminHost()).IsLoopback() && !IsHere(n) {
		return fmt.Errorf("node %s: %w (%w)", n.Name, ErrOwnMachine, err)
	}
	if errors.As(err, new(*certs.Error)) {
		return fmt.Errorf("node %s: %w: %w", n.Name, client.ErrTLS, err)
	}
	return fmt.Errorf("node %s: %w: %w", n.Name, client.ErrUnavailable, err)
}

// IsHere reports whether a node's addresses are of this machine.
func IsHere(n *config.Node) bool {
	own, _ := net.InterfaceAddrs() // without them it is elsewhere
	for _, name := range n.IPs {
		addresses, _ := net.LookupIP(name) // a name that nobody knows has none
		for _, ip := range addresses {
			if ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") }) {
				return true
			}
		}
	}
	return false
}

// Status asks a node for its status page. A brief one costs the node no view of its
// store.
func Status(ctx context.Context, cfg *config.Config, n *config.Node, brief bool) (page admin.StatusPage, err error) {
	path := "/statusz"
	if brief {
		path += "?brief"
	}
	body, err := Ask(ctx, cfg, http.MethodGet, n, path)
	if err != nil {
		return page, err
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return page, fmt.Errorf("node %s: %s: %w", n.Name, path, err)
	}
	return page, nil
}
