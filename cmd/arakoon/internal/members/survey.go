package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// How long a survey waits for nodes that are silent: in all, and once a master has answered.
const (
	surveyTimeout    = 2 * time.Second
	graceAfterMaster = 200 * time.Millisecond
)

// ErrOldBuild says that a node doesn't know the question for the members.
var ErrOldBuild = errors.New(`it runs an older build, which knows no changes of members. Next: replace its binary, see "Rolling upgrades" in docs/operations/maintenance.md`)

// Survey is what the nodes of a file, and the members that they named, say of the members.
type Survey struct {
	file    *config.Config
	answers map[string]answer // by node name; of two addresses, the one that answered
}

// answer is what came back from a node at one address.
type answer struct {
	node       *config.Node
	membership *client.Membership
	err        error
}

// ask asks one node, at its client port: that is open to other machines.
func ask(ctx context.Context, file *config.Config, n *config.Node) answer {
	d, err := file.ClientDialer()
	if err != nil {
		return answer{node: n, err: err}
	}
	c, err := client.New(client.Config{Cluster: file.ClusterID, TLS: d.TLS, TLSOptional: d.Optional, FixedNodes: true,
		Nodes: []client.Node{{Name: n.Name, Addresses: clientAddresses(n)}}})
	if err != nil {
		return answer{node: n, err: err}
	}
	defer func() { _ = c.Close() }() // the answer is there already
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	m, err := c.Members(ctx, n.Name)
	if err == nil && m.Source != n.Name {
		m, err = nil, fmt.Errorf("node %s answers at its address", m.Source)
	}
	return answer{n, m, cause(err)}
}

// cause is what matters of the error of a question for the members.
func cause(err error) error {
	var call *client.Error
	switch {
	case !errors.As(err, &call):
		return err
	case call.Code == command.CodeUserHookNotFound:
		return ErrOldBuild
	case len(call.Failures) > 0:
		return call.Failures[0].Err
	}
	return err
}

func clientAddresses(n *config.Node) (all []string) {
	for _, ip := range n.IPs {
		all = append(all, net.JoinHostPort(ip, strconv.Itoa(n.ClientPort)))
	}
	return all
}

// addressText is a node's client port, for people.
func addressText(n *config.Node) string { return strings.Join(clientAddresses(n), ", ") }

// nodeOf is the section that a member would have.
func nodeOf(m *client.Member) *config.Node {
	return &config.Node{Name: m.Name, IPs: m.IPs, ClientPort: m.ClientPort, MessagingPort: m.MessagingPort, AdminPort: m.AdminPort,
		AdminIP: m.AdminIP, Datacentre: m.Datacentre, Witness: m.Witness, Learner: !m.Voter}
}

// maxQuestions bounds a survey: each answer may name further nodes.
const maxQuestions = 256

// RunSurvey asks the nodes of a file, and all members that they name, at once.
func RunSurvey(ctx context.Context, file *config.Config) *Survey {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	s := &Survey{file: file, answers: map[string]answer{}}
	asked := map[string]bool{}
	answers := make(chan answer)
	start := func(n *config.Node) {
		if key := n.Name + " " + addressText(n); !asked[key] && len(asked) < maxQuestions {
			asked[key] = true
			go func() { answers <- ask(ctx, file, n) }()
		}
	}
	for i := range file.Nodes {
		start(&file.Nodes[i])
	}
	for got := 0; got < len(asked); got++ {
		a := <-answers
		s.record(a)
		if !s.isOurCluster(a.membership) {
			continue
		}
		for i := range a.membership.Members {
			start(nodeOf(&a.membership.Members[i]))
		}
		if a.membership.Serving {
			time.AfterFunc(graceAfterMaster, cancel)
		}
	}
	return s
}

// record keeps an answer. The file's address goes first if it works: it may be that of a tunnel.
func (s *Survey) record(a answer) {
	was, known := s.answers[a.node.Name]
	if !known || a.err == nil && (was.err != nil || a.node == s.file.Node(a.node.Name)) {
		s.answers[a.node.Name] = a
	}
}

// isOurCluster reports whether m has members and matches the file's cluster_incarnation, if any.
func (s *Survey) isOurCluster(m *client.Membership) bool {
	return m != nil && len(m.Members) > 0 && cmp.Or(s.file.ClusterIncarnation, m.Cluster) == m.Cluster
}

func (s *Survey) names() []string { return slices.Sorted(maps.Keys(s.answers)) }

// Best returns the newest membership, the master's among equals.
func (s *Survey) Best() (*client.Membership, error) {
	var best *client.Membership
	for _, name := range s.names() {
		switch m := s.answers[name].membership; {
		case !s.isOurCluster(m):
		case best != nil && best.Cluster != m.Cluster:
			return nil, fmt.Errorf("these are two clusters: %s is of cluster_incarnation %s, %s of %s. Next: arakoon status; "+
				"put the cluster_incarnation of the one that has your data into the file", best.Source, best.Cluster, m.Source, m.Cluster)
		case best == nil || best.Before(m) || !m.Before(best) && authority(m) > authority(best):
			best = m
		}
	}
	if best == nil {
		return nil, s.noAnswerError()
	}
	return best, nil
}

// authority ranks nodes by how well they know which voters vote.
func authority(m *client.Membership) int {
	switch self := m.Find(m.Source); {
	case leads(m):
		return 2
	case self != nil && self.Votes:
		return 1
	}
	return 0
}

// noAnswerError says why no node told of the members.
func (s *Survey) noAnswerError() error {
	var why []string
	for _, name := range s.names() {
		switch a := s.answers[name]; {
		case errors.Is(a.err, ErrOldBuild):
			return fmt.Errorf("%s: %w", name, a.err)
		case errors.As(a.err, new(*certs.Error)):
			return fmt.Errorf("%w to %s: %w", client.ErrTLS, name, a.err)
		case a.err != nil:
			why = append(why, name+": "+a.err.Error())
		case a.membership.Cluster == "":
			why = append(why, name+": it belongs to no cluster yet")
		default:
			why = append(why, name+": it is of cluster_incarnation "+a.membership.Cluster)
		}
	}
	return fmt.Errorf("%w with the members (%s)", client.ErrUnavailable, strings.Join(why, "; "))
}

// Config returns the file's configuration with the members that it lacks, each where it is now.
// Voters of the file that are neither members nor running are left out, unless they are named.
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
		} else if n.Learner || s.answers[n.Name].membership != nil || slices.Contains(named, n.Name) {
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

// locate returns a member's section: the file's unless it has moved.
func (s *Survey) locate(m *client.Member) config.Node {
	n, own := *nodeOf(m), s.file.Node(m.Name)
	if own != nil && !s.moved(own, m) {
		n = *own
		n.Learner = !m.Voter
		if s.file.File == "" { // --endpoints names client ports only
			n.AdminPort = m.AdminPort
			n.AdminIP = m.AdminIP
		}
	}
	return n
}

// moved reports whether the cluster knows another address than the file's, which doesn't work.
func (s *Survey) moved(n *config.Node, m *client.Member) bool {
	a := s.answers[n.Name]
	works := a.node == n && (a.err == nil || errors.Is(a.err, ErrOldBuild))
	return !works && len(m.Addresses()) > 0 && addressText(n) != addressText(nodeOf(m))
}

// Differences says where the file isn't what the cluster goes by.
func (s *Survey) Differences() (all []string) {
	best, err := s.Best()
	if err != nil || s.file.File == "" {
		return nil
	}
	for i := range s.file.Nodes {
		n := &s.file.Nodes[i]
		switch m := best.Find(n.Name); {
		case m == nil && !n.Learner:
			all = append(all, n.Name+" is no member")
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

// Warnings says what is left to do about files: this one, and those with which nodes run.
func (s *Survey) Warnings() (all []string) {
	if d := s.Differences(); len(d) > 0 {
		all = append(all, fmt.Sprintf("%s differs from the cluster: %s. Next: arakoon member ls -o ini", s.file.File, strings.Join(d, "; ")))
	}
	for _, name := range s.names() {
		if m := s.answers[name].membership; s.isOurCluster(m) && m.File.MayFound {
			all = append(all, fmt.Sprintf("%s was started with a file by which, on empty directories, it could found a second cluster. "+
				"Next: put cluster_incarnation = %s into [global] there", name, m.Cluster))
		}
	}
	return all
}

// Protection is what a node says of its TLS and users.
type Protection struct {
	Node string
	client.Protection
}

// Protections lists that for the nodes that have answered, by name.
func (s *Survey) Protections() (all []Protection) {
	for _, name := range s.names() {
		if m := s.answers[name].membership; m != nil {
			all = append(all, Protection{name, m.Protection})
		}
	}
	return all
}

// Failures yields the nodes that have not answered, by name, each with the reason.
func (s *Survey) Failures(yield func(node string, why error) bool) {
	for _, name := range s.names() {
		if err := s.answers[name].err; err != nil && !yield(name, err) {
			return
		}
	}
}
