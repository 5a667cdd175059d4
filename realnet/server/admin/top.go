package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/keylist"
)

const (
	// TopClients is the number of clients that the page and, by default, "arakoon top" show.
	TopClients = 10
	// ReportedClients is the number of clients that a node reports.
	ReportedClients = 1000
	// topWait is how long the page waits for the clients of the other nodes.
	topWait = 2 * time.Second
	// maxClientsBytes limits the report that the page reads from another node.
	maxClientsBytes = 4 << 20
)

// Tally is the response to GET /sizes, which measures one key space.
type Tally = keylist.Tally

// BusiestClients calls fetch concurrently with the index of each node, and merges the responses to GET /clients that it
// returns. failures has the errors of the nodes whose clients are missing.
func BusiestClients(nodes int, fetch func(node int) ([]byte, error)) (busiest []guard.ClientLoad, failures []error) {
	loads := make([][]guard.ClientLoad, nodes)
	failures = make([]error, nodes)
	var wg sync.WaitGroup
	for i := range nodes {
		wg.Go(func() {
			body, err := fetch(i)
			if err == nil {
				err = json.Unmarshal(body, &loads[i])
			}
			failures[i] = err
		})
	}
	wg.Wait()
	failures = slices.DeleteFunc(failures, func(err error) bool { return err == nil })
	return guard.MergeClients(slices.Concat(loads...)), failures
}

// localClients returns this node's response to GET /clients.
func (s *Server) localClients() ([]byte, error) {
	loads := s.cfg.Gate.Clients()
	return json.Marshal(loads[:min(len(loads), ReportedClients)])
}

// serveClients serves the busiest clients of this node as JSON. Their requests can name any key.
func (s *Server) serveClients(w http.ResponseWriter, r *http.Request) {
	if err := s.authorizeReader(r); err != nil {
		deny(w, err)
		return
	}
	body, _ := s.localClients() // finite numbers and strings cannot fail
	writeHeader(w, http.StatusOK, "application/json")
	_, _ = w.Write(body) // fails only if the client has disconnected
}

// fetchClients sends GET /clients to another member. It passes on the token of the caller, if there is one, because the
// nodes of a cluster without TLS cannot identify each other.
func (s *Server) fetchClients(ctx context.Context, m *clusterinfo.Member, caller *http.Request) ([]byte, error) {
	n := config.Node{IPs: m.IPs, AdminIP: m.AdminIP, AdminPort: m.AdminPort, ClientPort: m.ClientPort, EtcdPort: m.EtcdPort}
	host := n.AdminHost()
	if net.ParseIP(host).IsUnspecified() {
		host = address.Dialable(m.IPs)[0]
	}
	// Any local user could listen on the loopback port of a member on another machine, and receive the caller's token.
	own := s.cfg.Nodes.Find(s.cfg.Name).IPs
	sameMachine := slices.ContainsFunc(m.IPs, func(ip string) bool { return address.Loopback(ip) || slices.Contains(own, ip) })
	if m.AdminPort == 0 || address.Loopback(host) && !sameMachine {
		return nil, fmt.Errorf("node %s: it needs admin_port and admin_ip to be reachable from other machines", m.Name)
	}
	target := net.JoinHostPort(host, strconv.Itoa(m.AdminPort))
	dial := func(context.Context, string, string) (net.Conn, error) {
		return s.cfg.AdminDialer.Dial(ctx, m.Name, target)
	}
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/clients", http.NoBody) // the URL is valid
	request.Header.Set(NodeHeader, m.Name)
	request.Header["Authorization"] = caller.Header["Authorization"]
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("node %s: its admin port at %s does not respond: %w", m.Name, target, err)
	}
	defer func() { _ = response.Body.Close() }() // the body was only read
	body, err := io.ReadAll(io.LimitReader(response.Body, maxClientsBytes))
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("node %s: %.200s", m.Name, strings.TrimSpace(string(body)))
	}
	return body, err
}

// measure finds the largest prefixes within d.Path. The scan is charged to the caller and takes turns with other long
// reads. It proceeds in steps, so that it retains no view for long.
func (s *Server) measure(r *http.Request, d *keysData, space keylist.Space) (*Tally, error) {
	t := &Tally{Space: space, Total: keylist.PrefixSize{Prefix: []byte(d.Path)}}
	for !t.Done {
		done, err := s.readKeys(r.Context(), connectionOf(r).RemoteAddr(), d.user, func(keys keylist.Reader) error {
			return keys.Measure(t)
		})
		done.release()
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// sizes serves the Tally of one key space as JSON.
func (s *Server) sizes(w http.ResponseWriter, r *http.Request, d *keysData) {
	d.Path = r.URL.Query().Get("prefix")
	t, err := s.measure(r, d, cmp.Or(d.Space, keylist.Native))
	switch code := d.explain(err); code {
	case http.StatusOK:
		writeHeader(w, code, "application/json")
		_ = json.NewEncoder(w).Encode(t) // fails only if the client has disconnected
	case http.StatusForbidden:
		deny(w, err)
	default:
		http.Error(w, d.Refusal, code)
	}
}

// topData is the input of the template for the page "Top".
type topData struct {
	*keysData
	Clients []guard.ClientLoad
	Tallies []*Tally
	// ClientFailures and SizeFailures explain what is missing from the two lists.
	ClientFailures, SizeFailures []error
}

// top serves the page with the busiest clients of the cluster and the largest prefixes.
func (s *Server) top(w http.ResponseWriter, r *http.Request, keys *keysData) {
	d := topData{keysData: keys}
	d.Path = r.URL.Query().Get("prefix")
	d.Clients, d.ClientFailures = s.clusterClients(r)
	for _, space := range d.Spaces() {
		if t, err := s.measure(r, keys, space); err != nil {
			d.SizeFailures = append(d.SizeFailures, fmt.Errorf("%s keys: %w", space, err))
		} else {
			d.Tallies = append(d.Tallies, t)
		}
	}
	writePage(w, http.StatusOK, render("top.html", &d))
}

func (s *Server) clusterClients(r *http.Request) ([]guard.ClientLoad, []error) {
	if err := s.authorizeReader(r); err != nil {
		return nil, []error{err}
	}
	ctx, cancel := context.WithTimeout(r.Context(), topWait)
	defer cancel()
	members := s.expectedMembers(new(s.Membership()))
	busiest, failures := BusiestClients(len(members), func(i int) ([]byte, error) {
		if members[i].Name == s.cfg.Name {
			return s.localClients()
		}
		return s.fetchClients(ctx, &members[i], r)
	})
	return busiest[:min(len(busiest), TopClients)], failures
}
