package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Membership is what one node knows of the members of its cluster.
type Membership struct {
	Source  string `json:"source"`              // the node that says so
	Master  string `json:"master"`              // the master as Source knows it
	Serving bool   `json:"serving"`             // Source is the master, and these voters have chosen a value
	Cluster string `json:"cluster_incarnation"` // "": it belongs to no cluster yet
	Rule    string `json:"quorum_rule"`

	Instance uint64   `json:"at"`       // instance of the last entry about members; 0: they are the founders
	Epoch    uint64   `json:"epoch"`    // first instance that these voters decide
	Voters   int      `json:"voters"`   // how many there are
	Needed   int      `json:"needed"`   // how many votes make a majority
	Changing bool     `json:"changing"` // a change of voters is under way
	Members  []Member `json:"members"`  // voters, then learners

	File       NodeFile   `json:"file"`
	Protection Protection `json:"protection"` // of Source
	Health     *Health    `json:"health"`     // of Source; nil: its build doesn't tell
}

// Member is a voter or a learner.
type Member struct {
	Name       string `json:"name"`
	Voter      bool   `json:"voter"`
	Votes      bool   `json:"votes"`     // it is a voter that has its disk and is in reach
	Joining    bool   `json:"joining"`   // it gets a vote by itself
	Leaving    bool   `json:"leaving"`   // it loses its vote by the change under way
	ID         uint64 `json:"member_id"` // of a voter; each new disk gets a new one
	Disk       string `json:"disk"`      // the incarnation of a voter's log directory
	Datacentre string `json:"datacentre"`
	Witness    bool   `json:"witness"`

	IPs           []string `json:"ips"`
	ClientPort    int      `json:"client_port"`
	MessagingPort int      `json:"messaging_port"`
	AdminPort     int      `json:"admin_port"`
	AdminIP       string   `json:"admin_ip"`

	Note string `json:"note"` // for people
}

// NodeFile is what the configuration file said with which a node was started.
type NodeFile struct {
	Cluster       string `json:"cluster_incarnation"` // "": it names none
	Datacentre    string `json:"datacentre"`
	Witness       bool   `json:"witness"`
	MessagingPort int    `json:"messaging_port"`
	// MayFound: on empty directories it could found a second cluster while this one goes on.
	MayFound bool `json:"may_found"`
}

// Find returns the member of that name, or nil.
func (m *Membership) Find(name string) *Member {
	if i := slices.IndexFunc(m.Members, func(o Member) bool { return o.Name == name }); i >= 0 {
		return &m.Members[i]
	}
	return nil
}

// Before reports whether m is an earlier membership than o, which is of the same cluster.
func (m *Membership) Before(o *Membership) bool {
	return m.Instance < o.Instance || m.Instance == o.Instance && m.Epoch < o.Epoch
}

// Addresses lists where the member takes clients, as host:port.
func (m *Member) Addresses() []string {
	var all []string
	for _, ip := range m.IPs {
		if m.ClientPort > 0 && !net.ParseIP(ip).IsUnspecified() {
			all = append(all, net.JoinHostPort(ip, strconv.Itoa(m.ClientPort)))
		}
	}
	return all
}

// Members returns what a node, or the master if node is "", knows of the members. The OCaml
// Arakoon and older builds refuse it: ErrRefused, with command.CodeUserHookNotFound.
func (c *Client) Members(ctx context.Context, node string) (*Membership, error) {
	r := request{op: wire.OpUserHook, frame: membersRequest(), exclusive: true}
	var reply wire.Reply
	var err error
	if node == "" {
		reply, err = c.onMaster(ctx, r)
	} else {
		reply, err = c.onNode(ctx, node, r)
	}
	if err != nil {
		return nil, err
	}
	return decodeMembers(reply.Bytes)
}

func membersRequest() []byte {
	return wire.AppendUserHook(nil, wire.Consistency{Strictness: wire.NoGuarantees}, wire.HookMembers)
}

// No cluster has more members than this, or needs more bytes to list them.
const (
	maxMembers      = 64
	maxMembersBytes = 128 << 10
)

func decodeMembers(b []byte) (*Membership, error) {
	m := &Membership{}
	if len(b) > maxMembersBytes || json.Unmarshal(b, m) != nil || len(m.Members) > maxMembers {
		return nil, fmt.Errorf("%w: %d bytes that are no list of members", wire.ErrReply, len(b))
	}
	return m, nil
}
