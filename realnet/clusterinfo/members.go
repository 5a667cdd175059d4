package clusterinfo

import (
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

// Membership describes the members of a cluster, as reported by one node.
type Membership struct {
	Source string `json:"source"` // name of the reporting node
	Master string `json:"master"` // name of the master, according to the reporting node
	// Serving is true if the reporting node is the master and is serving requests. This implies
	// that the listed voters have committed at least one log entry.
	Serving bool `json:"serving"`
	// Cluster is the cluster incarnation, a random ID that is generated when the cluster is
	// bootstrapped. It is empty if the reporting node has not joined a cluster yet.
	Cluster string `json:"cluster_incarnation"`
	// Ancestors lists the incarnations of the clusters from which this one was recovered, oldest
	// first.
	Ancestors []string `json:"ancestors,omitempty"`
	// Fenced is true if the reporting node knows that its cluster was replaced by a recovered one, or has two
	// histories. ReplacedBy is the incarnation of the recovered cluster, if the node has learned of it since it
	// started.
	Fenced     bool   `json:"fenced,omitempty"`
	ReplacedBy string `json:"replaced_by,omitempty"`
	Rule       string `json:"quorum_rule"`

	// Instance is the log index of the latest membership entry, or 0 if the membership has not
	// changed since bootstrap.
	Instance uint64 `json:"at"`
	// Epoch is the first log index that the current set of voters decides, or 0 if the voters have
	// not changed since bootstrap.
	Epoch    uint64   `json:"epoch"`
	Voters   int      `json:"voters"`   // number of voters
	Needed   int      `json:"needed"`   // number of votes required for a majority
	Changing bool     `json:"changing"` // a change of voters is in progress
	Members  []Member `json:"members"`  // the voters, followed by the learners
	// Reservations lists the nodes that were added through etcd's API and have not started. The name of each is
	// its EtcdID in hexadecimal.
	Reservations []Member `json:"reservations,omitempty"`

	File       NodeFile   `json:"file"`
	Protection Protection `json:"protection"` // security settings of the reporting node
	// Health is the health of the reporting node.
	Health *Health `json:"health"`
}

// Member describes a member of a cluster, which is either a voter or a learner.
type Member struct {
	Name       string `json:"name"`
	Voter      bool   `json:"voter"`
	Votes      bool   `json:"votes"`     // the member is a reachable voter that is able to vote
	Joining    bool   `json:"joining"`   // the member will become a voter automatically
	Leaving    bool   `json:"leaving"`   // the change in progress removes this voter
	ID         uint64 `json:"member_id"` // ID of a voter, reassigned when its disk is replaced
	Disk       string `json:"disk"`      // unique ID of a voter's log directory
	Datacentre string `json:"datacentre"`
	Witness    bool   `json:"witness"`
	// Returning is true for a learner that was a voter before a recovery. The master promotes it once it has caught up.
	Returning bool `json:"returning,omitempty"`
	// WantsVote is true if the node was added as a voter through etcd's API, and has not caught up yet.
	WantsVote bool `json:"wants_vote,omitempty"`
	// EtcdID is the member's ID in etcd's API, or 0 if that is the hash of its name.
	EtcdID uint64 `json:"etcd_id,omitempty,string"`

	IPs           []string `json:"ips"`
	ClientPort    int      `json:"client_port"`
	MessagingPort int      `json:"messaging_port"`
	AdminPort     int      `json:"admin_port"`
	AdminIP       string   `json:"admin_ip"`
	// EtcdPort and EtcdURLs are the member's options of these names, as far as the reporting node knows them.
	EtcdPort int      `json:"etcd_port,omitempty"`
	EtcdURLs []string `json:"etcd_urls,omitempty"`

	Note string `json:"note"` // human-readable status
}

// NodeFile holds selected settings from the configuration file with which a node was started.
type NodeFile struct {
	// Cluster is the cluster incarnation (the random ID generated at bootstrap) that the file
	// specifies, or empty if it specifies none.
	Cluster       string `json:"cluster_incarnation"`
	Datacentre    string `json:"datacentre"`
	Witness       bool   `json:"witness"`
	MessagingPort int    `json:"messaging_port"`
	// Voters holds the names of the voters in the file. It is nil if the file lists none.
	Voters []string `json:"voters,omitempty"`
	// Master is the only node that may become master, or empty if any voter may.
	Master string `json:"master,omitempty"`
	// MayBootstrap is true if starting this configuration with empty directories could bootstrap a
	// second cluster while the existing cluster keeps running.
	MayBootstrap bool `json:"may_found"`
	// ExplicitBootstrap is true if the file alone never lets the node bootstrap a cluster.
	ExplicitBootstrap bool `json:"explicit_bootstrap,omitempty"`
}

// Find returns the member with the given name, or nil if there is none.
// It also finds a reservation.
func (m *Membership) Find(name string) *Member {
	if i := slices.IndexFunc(m.Members, func(o Member) bool { return o.Name == name }); i >= 0 {
		return &m.Members[i]
	}
	if i := slices.IndexFunc(m.Reservations, func(o Member) bool { return o.Name == name }); i >= 0 {
		return &m.Reservations[i]
	}
	return nil
}

// Matches reports whether the cluster has the given incarnation, or was recovered from a cluster
// that had it.
func (m *Membership) Matches(incarnation string) bool {
	return m.Cluster == incarnation || slices.Contains(m.Ancestors, incarnation)
}

// Before reports whether m is older than o. Both must describe the same cluster.
func (m *Membership) Before(o *Membership) bool {
	return m.Instance < o.Instance || m.Instance == o.Instance && m.Epoch < o.Epoch
}

// Addresses returns the host:port addresses of the member's client port. Wildcard addresses such as
// 0.0.0.0 are omitted, and so are the loopback addresses of a member that has others.
func (m *Member) Addresses() []string {
	if m.ClientPort <= 0 {
		return nil
	}
	return address.Join(slices.DeleteFunc(slices.Clone(m.IPs), address.Wildcard), m.ClientPort)
}

// UsesEtcdFlags reports whether the member was started with etcd's flags. Only such a member serves admin requests
// on its client port, because a configuration file must give the two ports different numbers.
func (m *Member) UsesEtcdFlags() bool { return m.AdminPort != 0 && m.AdminPort == m.ClientPort }
