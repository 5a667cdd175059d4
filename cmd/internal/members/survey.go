package members

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

// Time limits for querying the membership from all nodes. The overall limit is SurveyTimeout. Once
// the master has responded, the remaining nodes get at most GraceAfterMaster. They are variables
// only so that tests can raise them.
var (
	SurveyTimeout    = 2 * time.Second
	GraceAfterMaster = survey.DefaultGrace
)

// Survey holds the memberships reported by the configured nodes and by any further members
// discovered through them.
type Survey struct {
	file *config.Config
	// responses is keyed by node name. If a node was queried at two addresses, a successful
	// response takes precedence.
	responses map[string]response
}

// response is the result of querying one node at one address.
type response struct {
	node       *config.Node
	membership *clusterinfo.Membership
	err        error
}

func surveyOptions(file *config.Config) (survey.Options, error) {
	d, err := file.ClientDialer()
	return survey.Options{
		ClusterID: file.ClusterID, Incarnation: file.ClusterIncarnation, Dialer: d,
		Timeout: SurveyTimeout, Grace: GraceAfterMaster,
	}, err
}

func targetsOf(nodes ...config.Node) (all []client.Node) {
	for i := range nodes {
		all = append(all, client.Node{Name: nodes[i].Name, Addresses: clientAddresses(&nodes[i])})
	}
	return all
}

// queryNode fetches the membership from one node.
func queryNode(ctx context.Context, file *config.Config, n *config.Node) response {
	o, err := surveyOptions(file)
	if err != nil {
		return response{node: n, err: err}
	}
	r := survey.Query(ctx, o, targetsOf(*n)[0])
	return response{n, r.Membership, r.Err}
}

// Query fetches the membership and the health of one node from its client port. It needs no role.
func Query(ctx context.Context, file *config.Config, n *config.Node) (*clusterinfo.Membership, error) {
	r := queryNode(ctx, file, n)
	return r.membership, r.err
}

func clientAddresses(n *config.Node) []string { return address.Join(n.IPs, n.ClientPort) }

// addressText formats the client addresses of a node for display.
func addressText(n *config.Node) string { return strings.Join(clientAddresses(n), ", ") }

// nodeOf converts a member to a node configuration.
func nodeOf(m *clusterinfo.Member) *config.Node {
	return &config.Node{Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort, AdminPort: m.AdminPort,
		AdminIP: m.AdminIP, EtcdPort: m.EtcdPort, EtcdURLs: m.EtcdURLs,
		Datacentre: m.Datacentre, Witness: m.Witness, Learner: !m.Voter}
}

// RunSurvey concurrently queries the membership from all configured nodes, and from every
// additional member that their responses list.
func RunSurvey(ctx context.Context, file *config.Config) *Survey {
	s := &Survey{file: file, responses: map[string]response{}}
	o, err := surveyOptions(file)
	if err != nil {
		for i := range file.Nodes {
			s.record(response{node: &file.Nodes[i], err: err})
		}
		return s
	}
	for _, r := range survey.Run(ctx, o, targetsOf(file.Nodes...)) {
		n := file.Node(r.Node.Name)
		if r.Listed != nil {
			n = nodeOf(r.Listed)
		}
		s.record(response{n, r.Membership, r.Err})
	}
	return s
}

// record stores a node's response. If the node responded at both its configured and its advertised
// address, the configured address wins, because it may be a tunnel.
func (s *Survey) record(a response) {
	was, known := s.responses[a.node.Name]
	if !known || a.err == nil && (was.err != nil || a.node == s.file.Node(a.node.Name)) {
		s.responses[a.node.Name] = a
	}
}

// isOurCluster reports whether m has members and matches the configured cluster_incarnation, if one
// is set.
func (s *Survey) isOurCluster(m *clusterinfo.Membership) bool {
	return survey.Describes(m, s.file.ClusterIncarnation)
}

// isReplaced reports whether a node that responded belongs to a cluster that was recovered from m's, or if
// m's node has yielded to another one. A node that has yielded replaces none.
func (s *Survey) isReplaced(m *clusterinfo.Membership) bool {
	for _, r := range s.responses {
		continues := r.membership != nil && !r.membership.Health.Yielded()
		if continues && (m.Health.Yielded() || slices.Contains(r.membership.Ancestors, m.Cluster)) {
			return true
		}
	}
	return false
}

func (s *Survey) names() []string { return slices.Sorted(maps.Keys(s.responses)) }

// Best returns the newest membership that any node reported, preferring the master's if several are
// equally new. It returns an error if no node reported one, or if the nodes belong to different
// clusters. Nodes of a cluster that was replaced by a recovered one are ignored if that one responded.
func (s *Survey) Best() (*clusterinfo.Membership, error) {
	var best *clusterinfo.Membership
	for _, name := range s.names() {
		switch m := s.responses[name].membership; {
		case !s.isOurCluster(m), s.isReplaced(m):
		case best != nil && best.Cluster != m.Cluster:
			return nil, fmt.Errorf("the nodes belong to two clusters: %s has cluster_incarnation %s, and %s has %s. Next: run arakoon status, then "+
				"set cluster_incarnation in the configuration file to the cluster that holds your data", best.Source, best.Cluster, m.Source, m.Cluster)
		case best == nil || best.Before(m) || !m.Before(best) && sourceRank(m) > sourceRank(best):
			best = m
		}
	}
	if best == nil {
		return nil, s.noMembershipError()
	}
	return best, nil
}

// sourceRank ranks the node that reported m by how reliably it can observe which voters are active.
// The master ranks highest, followed by active voters.
func sourceRank(m *clusterinfo.Membership) int {
	switch self := m.Find(m.Source); {
	case isMaster(m):
		return 2
	case self != nil && self.Votes:
		return 1
	}
	return 0
}

// noMembershipError returns an error that explains why no node reported a usable membership.
func (s *Survey) noMembershipError() error {
	var why []string
	for _, name := range s.names() {
		switch a := s.responses[name]; {
		case errors.As(a.err, new(*certs.Error)):
			return fmt.Errorf("%w to node %s: %w", client.ErrTLS, name, a.err)
		case a.err != nil:
			why = append(why, name+": "+a.err.Error())
		case a.membership.Cluster == "":
			why = append(why, name+": it has not joined a cluster yet")
		default:
			why = append(why, name+": it has cluster_incarnation "+a.membership.Cluster)
		}
	}
	return fmt.Errorf("cannot fetch the cluster membership: %w (%s)", client.ErrUnavailable, strings.Join(why, "; "))
}

// Config returns the configuration updated with the current members and their addresses. It omits
// configured voters that are not members and did not respond, except for the nodes whose names are
// passed as arguments.
func (s *Survey) Config(named ...string) *config.Config {
	best, err := s.Best()
	if err != nil {
		return s.file
	}
	cfg := *s.file
	cfg.Nodes = nil
	for _, n := range s.file.Nodes {
		if m := best.Find(n.Name); m != nil {
			cfg.Nodes = append(cfg.Nodes, s.locate(m))
		} else if n.Learner || s.responses[n.Name].membership != nil || slices.Contains(named, n.Name) {
			cfg.Nodes = append(cfg.Nodes, n)
		}
	}
	for i := range best.Members {
		if m := &best.Members[i]; cfg.Node(m.Name) == nil && len(m.IPs) > 0 {
			cfg.Nodes = append(cfg.Nodes, s.locate(m))
		}
	}
	return &cfg
}

// locate returns the node configuration of a member. It uses the section in the configuration file
// unless that is missing or the member has moved.
func (s *Survey) locate(m *clusterinfo.Member) config.Node {
	n := *nodeOf(m)
	own := s.file.Node(m.Name)
	if own != nil && !s.moved(own, m) {
		if s.file.File == "" { // --endpoints provides only the client address
			if n.AdminPort == n.ClientPort && n.EtcdPort == n.ClientPort { // one port, which may be mapped
				n.AdminPort = own.ClientPort
				n.EtcdPort = own.ClientPort
			}
			n.IPs = own.IPs
			n.ClientPort = own.ClientPort
			return n
		}
		n = *own
		n.Learner = !m.Voter
		if len(n.EtcdURLs) == 0 {
			n.EtcdURLs = m.EtcdURLs
		}
	} else if own != nil && n.EtcdPort == 0 {
		n.EtcdPort = own.EtcdPort // the reporting node may not know the port
	}
	return n
}

// moved reports whether the node's configured address did not work and the membership lists a
// different one.
func (s *Survey) moved(n *config.Node, m *clusterinfo.Member) bool {
	a := s.responses[n.Name]
	works := a.node == n && a.err == nil
	return !works && len(m.Addresses()) > 0 && addressText(n) != addressText(nodeOf(m))
}

// Differences describes each mismatch between the configuration file and the cluster's membership.
func (s *Survey) Differences() (all []string) {
	best, err := s.Best()
	if err != nil || s.file.File == "" {
		return nil
	}
	for i := range s.file.Nodes {
		n := &s.file.Nodes[i]
		switch m := best.Find(n.Name); {
		case m == nil && !n.Learner:
			all = append(all, n.Name+" is not a member")
		case m != nil && s.moved(n, m):
			all = append(all, n.Name+" is at "+addressText(nodeOf(m)))
		case m != nil && m.Voter && n.Learner:
			all = append(all, n.Name+" is a voter")
		}
	}
	for i := range best.Members {
		if name := best.Members[i].Name; s.file.Node(name) == nil {
			all = append(all, name+" is missing")
		}
	}
	return all
}

// Warnings returns a warning if the local configuration file is out of date, and one for each node
// whose own file would allow it to bootstrap a second cluster.
func (s *Survey) Warnings() (all []string) {
	if d := s.Differences(); len(d) > 0 {
		all = append(all, fmt.Sprintf("%s differs from the cluster: %s. "+
			"Next: arakoon status -o ini, or install a current bundle", s.file.File, strings.Join(d, "; ")))
	}
	for _, name := range s.names() {
		if m := s.responses[name].membership; s.isOurCluster(m) && m.File.MayBootstrap {
			all = append(all, fmt.Sprintf("%s was started with a configuration that would let it bootstrap a second cluster if its directories were empty. "+
				"Next: %s", name, advice.PinCluster(m.Cluster).For(m.Members[0].UsesEtcdFlags()).Text))
		}
	}
	return all
}

// Protection holds the TLS and authentication settings that a node reported.
type Protection struct {
	Node string
	clusterinfo.Protection
}

// Protections returns the security settings of all nodes that responded, sorted by node name.
func (s *Survey) Protections() (all []Protection) {
	for _, name := range s.names() {
		if m := s.responses[name].membership; m != nil {
			all = append(all, Protection{name, m.Protection})
		}
	}
	return all
}

// Health returns the health that a node reported, or nil if it reported none.
func (s *Survey) Health(name string) *clusterinfo.Health {
	if m := s.responses[name].membership; m != nil {
		return m.Health
	}
	return nil
}

// leasePeriod returns the lease period of the node that reported m, or 0 if it is unknown.
func leasePeriod(m *clusterinfo.Membership) time.Duration {
	if m.Health == nil {
		return 0
	}
	return time.Duration(m.Health.LeasePeriodMS) * time.Millisecond
}

// Failures is an iterator over the nodes that did not respond and their errors, sorted by node
// name.
func (s *Survey) Failures(yield func(node string, why error) bool) {
	for _, name := range s.names() {
		if err := s.responses[name].err; err != nil && !yield(name, err) {
			return
		}
	}
}
