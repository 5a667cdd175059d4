package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// Membership returns this node's current view of the cluster membership, together with its own
// health and security settings.
func (s *Server) Membership() clusterinfo.Membership {
	st := s.backend.Status()
	return s.membership(&st)
}

func (s *Server) membership(st *replica.Status) clusterinfo.Membership {
	m := describeMembers(&s.cfg, st, s.peers.Connected, s.peers.Announced)
	m.Protection = s.backend.Protection()
	m.Health = s.health(st)
	for _, p := range s.peers.Peers() {
		if trouble := p.TLSTrouble(); trouble != nil {
			m.Protection.Warn(trouble, s.cfg.EtcdFlags)
		}
	}
	return m
}

// describeMembers converts the membership in a replica status to the form that is returned to
// clients.
func describeMembers(cfg *Config, st *replica.Status, connected func(name string) bool,
	announced func(name string) address.Address) clusterinfo.Membership {
	ms := &st.Members
	d := clusterinfo.Membership{Source: st.Name, Master: st.Master, Serving: st.Serving, Members: []clusterinfo.Member{}, File: describeFile(cfg, ms)}
	d.Fenced = st.Ancestry.Obsolete
	if successor := st.Ancestry.Notice.Successor; !successor.IsZero() {
		d.ReplacedBy = successor.String()
	}
	if len(ms.Voters) == 0 {
		return d
	}
	d.Ancestors = ancestorsOf(st)
	d.Cluster = ms.Cluster.String()
	d.Rule = st.Protocol.Rule.String()
	d.Instance = uint64(ms.Instance)
	d.Epoch = uint64(ms.Epoch)
	d.Voters = len(ms.Voters)
	d.Needed = len(ms.Voters)/2 + 1
	d.Changing = ms.Joining != "" || ms.Change.From != 0
	all := slices.Concat(ms.Voters, ms.Learners)
	if in := ms.Change.Added; in.Name != "" && !slices.ContainsFunc(all, func(m core.Member) bool { return m.Name == in.Name }) {
		all = append(all, in)
	}
	for i := range all {
		m := describeMember(ms, &all[i], addressOfMember(cfg, &all[i], st.Relocated, announced(all[i].Name)))
		without := withoutVote(st, &m, connected)
		m.Note = memberNote(st, &m, without)
		m.Votes = without == ""
		m.Returning = st.Ancestry.Genesis != nil && st.Ancestry.Genesis.AwaitsReturn(*ms, m.Name)
		d.Members = append(d.Members, m)
	}
	for _, r := range ms.Reservations {
		reserved, _ := address.Parse(r.Address) // an invalid address is treated as empty
		r.Name = r.Label()
		m := describeMember(ms, &r, reserved)
		m.Note = "not started, expected at " + strings.Join(reserved.Messaging(), ",")
		d.Reservations = append(d.Reservations, m)
	}
	return d
}

// ancestorsOf returns the incarnations of the clusters from which the node's cluster was recovered.
func ancestorsOf(st *replica.Status) (all []string) {
	if g := st.Ancestry.Genesis; g != nil {
		for _, a := range g.Ancestors {
			all = append(all, a.Cluster.String())
		}
	}
	return all
}

// describeFile summarizes the node's configuration file. It sets MayBootstrap if the file could
// accidentally create a second cluster. This happens if the voters in the file all start with empty
// disks and bootstrap, while the remaining voters keep the existing cluster running.
func describeFile(cfg *Config, ms *core.Membership) clusterinfo.NodeFile {
	self := cfg.Nodes.Find(cfg.Name)
	others := len(ms.Voters)
	var voters []string
	for _, n := range cfg.Nodes {
		if !n.Learner {
			voters = append(voters, n.Name)
		}
		if !n.Learner && ms.Voter(n.Name) != nil {
			others--
		}
	}
	return clusterinfo.NodeFile{Cluster: cfg.ClusterIncarnation, Datacentre: self.Datacentre, Witness: self.Witness, MessagingPort: self.MessagingPort,
		ExplicitBootstrap: cfg.ExplicitBootstrap, Master: cfg.Master, Voters: voters,
		MayBootstrap: cfg.ClusterIncarnation == "" && !cfg.ExplicitBootstrap && !self.Learner && others > 0 && 2*others >= len(ms.Voters)}
}

func describeMember(ms *core.Membership, m *core.Member, a address.Address) clusterinfo.Member {
	d := clusterinfo.Member{Name: m.Name, Voter: ms.Voter(m.Name) != nil, Datacentre: m.Datacentre, Witness: m.Witness,
		IPs: address.Advertised(a.IPs), ClientPort: a.ClientPort, MessagingPort: a.MessagingPort,
		AdminPort: a.AdminPort, AdminIP: a.AdminIP, EtcdPort: a.EtcdPort, EtcdURLs: a.EtcdURLs,
		EtcdID: m.EtcdID, WantsVote: m.WantsVote}
	d.Joining = m.Name == ms.Joining || m.Name == ms.Change.Added.Name
	d.Leaving = !d.Joining && (m.Name == ms.Replaces || m.Name == ms.Change.Removed)
	if d.Voter {
		d.ID = uint64(m.ID)
		d.Disk = m.Incarnation.String()
	}
	return d
}

// addressOfMember returns the address that a member has announced, falling back to the log and then to the
// configuration file. A relocated node ignores the log. Every address that the node passes to clients or
// queries itself comes from this function.
func addressOfMember(cfg *Config, m *core.Member, relocated bool, announced address.Address) address.Address {
	known := address.Address{IPs: []string{}}
	if n := cfg.Nodes.Find(m.Name); n != nil {
		known = n.Address()
	}
	logged, _ := address.Parse(m.Address) // an invalid address is treated as empty
	recorded := len(logged.IPs) > 0 && !relocated
	if recorded {
		logged.EtcdPort = known.EtcdPort
		logged.EtcdURLs = known.EtcdURLs
		known = logged
	}
	if slices.ContainsFunc(announced.IPs, address.Wildcard) {
		announced.IPs = known.IPs
	}
	// After "etcdctl member update", a member may keep its flags for good. Clients still reach it as it has announced.
	if recorded && announced.ClientPort != 0 && address.SameEndpoint(announced.String(), m.Former) {
		announced.IPs = known.IPs
		announced.MessagingPort = known.MessagingPort
	}
	// The client port is 0 if there is no announcement. An announcement from another address than the recorded one
	// is outdated, or comes from a process that the master has not accepted as the member.
	if announced.ClientPort == 0 || recorded && !slices.Equal(announced.Messaging(), known.Messaging()) {
		return known
	}
	return announced
}

// withoutVote returns the reason why a member cannot vote, or "" if it can.
func withoutVote(st *replica.Status, m *clusterinfo.Member, connected func(name string) bool) string {
	i := slices.IndexFunc(st.Votes, func(v replica.VoterStatus) bool { return v.Name == m.Name })
	switch {
	case !m.Voter && st.Ancestry.AwaitsReturn(st.Members, m.Name):
		return "former voter, promoted once it has rejoined and caught up"
	case m.WantsVote:
		return "added as a voter, promoted once it has caught up"
	case !m.Voter:
		return "learner"
	case m.Name == st.Name && st.Starting:
		return "starting"
	case m.Name != st.Name && !connected(m.Name):
		return diagnosis.NoteUnreachable
	case i >= 0 && st.Votes[i].Vote.Lost():
		return st.Votes[i].Vote.String()
	}
	return ""
}

// memberNote returns the remarks shown next to a member in listings, such as a missing vote or a
// pending membership change.
func memberNote(st *replica.Status, m *clusterinfo.Member, without string) string {
	notes := []string{without}
	switch ms := &st.Members; m.Name {
	case ms.Change.Added.Name:
		notes = append(notes, fmt.Sprintf("votes from instance %d on", ms.Change.From))
	case ms.Change.Removed:
		notes = append(notes, fmt.Sprintf("leaves at instance %d", ms.Change.From))
	case ms.Joining:
		notes = append(notes, "votes as soon as it is ready", advice.Obstacle(st.Joining[m.Name]))
	case ms.Replaces:
		notes = append(notes, "leaves when "+ms.Joining+" votes")
	default:
		notes = append(notes, advice.Obstacle(st.Joining[m.Name]))
	}
	if m.Witness {
		notes = append(notes, "witness")
	}
	return strings.Join(slices.DeleteFunc(notes, func(s string) bool { return s == "" }), "; ")
}
