// Package startup decides how a node starts. The decision is a pure function of the configuration, of the facts about
// the node's directory, and of the responses of its peers, so the server and the simulator make the same one.
//
//	directory                    with a configuration file   with etcd's flags
//	holds etcd's data            refuse                      Convert
//	holds a node in "member"     refuse                      as below, for the files in "member"
//	holds a log                  Resume                      Resume, unless the node has never joined a cluster
//	only --wal-dir holds a log                               set the log aside and Join, but never Bootstrap
//	empty, remains of etcd                                   refuse
//	empty, a cluster responds                                Join if it has a place for the node, or else refuse
//	the same, unresolved name                                Wait, if that name may be the node's place
//	empty, may bootstrap         Bootstrap                   Bootstrap
//	empty, may not bootstrap     Join                        Wait
//
// A refusal here gives the operator an early and precise error. Safety does not depend on it, because the cluster
// checks every message itself (see core/places.go).
package startup

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
)

// Config holds the parts of a node's configuration on which its start depends.
type Config struct {
	Name string
	// Address is the address that the node advertises, in the form of core.Member.Address.
	Address   string
	ClusterID string
	// Existing is true if the cluster is expected to exist already. The node must then not bootstrap a
	// cluster without an operator's permission.
	Existing bool
	// Alone is true if the configuration lists no other node.
	Alone bool
	// Private is true if the node has an address, such as the default one, that is unlikely to belong to a member of an
	// existing cluster.
	Private     bool
	LeasePeriod time.Duration

	// EtcdFlags selects etcd's rules, under which a node converts etcd's data and probes its peers before it joins.
	// The remaining fields apply only then.
	EtcdFlags bool
	// DefaultClusterID is true if the operator has given no token. Installers omit it for a member that joins.
	DefaultClusterID bool
	// SameEndpoint reports whether two addresses lead to the same node, also if they are spelled differently.
	SameEndpoint func(a, b string) bool
	// Resolves reports whether all host names in an address can be resolved now. If it is nil, they always can.
	Resolves func(address string) bool
	// PeerURLs formats an address for an error message.
	PeerURLs func(address string) string
}

// Directory holds the facts about a node's files.
type Directory struct {
	Path, LogPath string // of the data directory and the log directory, for error messages
	// ClusterID and Name identify the owner of the log. Both are empty if there is no log.
	ClusterID, Name string
	// Blank is true if there are a log and a store, but the node has never joined a cluster with them. With etcd's
	// flags, it then counts as empty, so that an operator can correct the flags of a node that was not admitted.
	Blank bool
	// OnlyMember is true if the files show that the cluster has no other member. It matters only if Name is
	// not the configured name.
	OnlyMember bool
	// HasFiles is true if there is a log or a store, including files that were set aside.
	HasFiles bool
	// EtcdData is the path of a directory on which etcd could start, or empty.
	EtcdData string
	// InMember is true if recovery.EtcdDir holds a node's files or its placeholder. BesideMember is true if the data
	// directory itself does. Both fields ignore a log that is in a separate directory.
	InMember, BesideMember bool
	// Converting is the result of recovery.Converting.
	Converting bool
	// KeptEtcdData is true if a conversion has left recovery.DisabledEtcdDir. EtcdLog is true if the log
	// directory holds etcd's write-ahead log.
	KeptEtcdData, EtcdLog bool
}

// Layout returns the layout of a node with etcd's flags. Existing files keep their layout. A new node gets the
// layout of release 0.4.0 only if the operator holds the protocol version, which the argument held indicates.
func (d *Directory) Layout(held bool) recovery.Layout {
	if !d.InMember && (d.BesideMember || held) {
		return recovery.Flat
	}
	return recovery.Nested
}

// Emptied reports whether the node is new, or recovery.EtcdDir was removed. Such a node is empty even if a
// separate log or recovery.DisabledEtcdDir remains, because using either would bring back data that an operator has deleted.
func (d *Directory) Emptied() bool {
	return !d.InMember && !d.BesideMember && d.EtcdData == "" && !d.Converting
}

// Action is the way in which a node starts.
type Action string

// The actions. A refusal is an error.
const (
	Resume    Action = "resume"    // continue with the log
	Bootstrap Action = "bootstrap" // create a cluster with the other voters, unless one of them already has one
	Join      Action = "join"      // copy the data of an existing cluster
	Convert   Action = "convert"   // run a recovery.Conversion
	Wait      Action = "wait"      // probe the peers, and decide again
)

// Decision is the result of Decide. Its values replace those of the configuration.
type Decision struct {
	Action                   Action
	Name, Address, ClusterID string
	// ExplicitBootstrap and ListenFirst are the values of the fields of core.Config.
	ExplicitBootstrap bool
	ListenFirst       time.Duration
	// SetAside is true if the node's files must be set aside first. This applies to blank files with another Name
	// or ClusterID, and to the log of an emptied node.
	SetAside bool
	// Unresolved is set if the node waits because a host name cannot be resolved yet. It holds the address with that name.
	Unresolved string
}

// maxListening limits the time for which a node listens before it bootstraps. The members of a running cluster
// dial a missing one five times per lease period, and at least once per second.
const maxListening = 2 * time.Second

// Decide returns the way in which a node must start, or an error that explains why it must not. Decision.Name is
// valid in both cases. peers holds the result of probing each other configured node, and is empty at first.
func Decide(c Config, d Directory, peers []recovery.Peer) (Decision, error) {
	decision := Decision{Name: c.Name, Address: c.Address, ClusterID: c.ClusterID, ExplicitBootstrap: c.Existing}
	if c.Alone && !c.Private {
		decision.ListenFirst = min(c.LeasePeriod, maxListening)
	}
	switch {
	case c.EtcdFlags:
		return decideLikeEtcd(c, d, peers, decision)
	case d.EtcdData != "":
		// The node would ignore the files, and present an empty cluster to clients that expect their data.
		return decision, fmt.Errorf("%s is a data directory of etcd (it contains %s). Next: to convert it, start all members "+
			"with etcd's flags as in docs/getting-started/switch-from-etcd.md. Otherwise give the node a directory of its own, and "+
			"move the data with a snapshot: see docs/guides/migrating-from-etcd.md", d.Path, d.EtcdData)
	case d.InMember:
		return decision, fmt.Errorf("%s is the data directory of a node with etcd's flags, whose files are in %s. Next: "+
			"set home to that directory", d.Path, filepath.Join(d.Path, recovery.EtcdDir))
	case d.ClusterID != "":
		decision.Action = Resume
	case c.Existing:
		decision.Action = Join
	default:
		decision.Action = Bootstrap
	}
	return decision, nil
}

func decideLikeEtcd(c Config, d Directory, peers []recovery.Peer, decision Decision) (Decision, error) {
	staleLog := d.Emptied() && d.HasFiles // also if a crash has interrupted an earlier attempt to set it aside
	hadCluster := staleLog && d.ClusterID != ""
	if staleLog {
		d.ClusterID = ""
		d.OnlyMember = false
	}
	decision.ClusterID = cmp.Or(d.ClusterID, c.ClusterID) // etcd ignores the token once it has data
	// A Deployment passes the name of its pod, which changes at each restart. In a larger cluster, another name
	// suggests the disk of another member, and opening the log fails.
	if c.Alone && d.OnlyMember {
		decision.Name = d.Name
	}
	switch {
	case d.EtcdData != "" || d.Converting:
		decision.Action = Convert
		decision.ExplicitBootstrap = true // the flags of a cluster's first member often name only that member
	case d.ClusterID != "" && !d.Blank:
		decision.Action = Resume
	case d.KeptEtcdData && d.BesideMember && !d.HasFiles:
		return decision, fmt.Errorf("%s holds etcd's data from before a conversion, but the node has no files of its own. "+
			"Next: to join the running members, move it away. To use that data, go back as in docs/getting-started/switch-from-etcd.md",
			filepath.Join(d.Path, recovery.DisabledEtcdDir))
	case d.EtcdLog && !d.KeptEtcdData && !d.HasFiles:
		return decision, fmt.Errorf("%s holds etcd's log, but %s has no database. Next: check that its disk is mounted. "+
			"To start this member empty, move the log away", d.LogPath, d.Path)
	case !c.Alone && len(peers) == 0:
		decision.Action = Wait
	default:
		if c.DefaultClusterID {
			c.ClusterID = decision.ClusterID // an earlier start may have learned it
		}
		decision.ClusterID = c.ClusterID
		decision, err := decideForEmptyNode(c, peers, decision)
		// A data directory that is not mounted looks the same. etcd would rebuild its data from the log, so an empty
		// cluster must not take the place of that data.
		if hadCluster && err == nil && decision.Action == Bootstrap {
			return decision, fmt.Errorf("%s holds the log of a node, but %s has no data, and no running cluster can supply it. "+
				"Next: check that its disk is mounted. To start this member empty, move the log away", d.LogPath, d.Path)
		}
		decision.SetAside = staleLog || d.Blank && (decision.ClusterID != d.ClusterID || decision.Name != d.Name)
		return decision, err
	}
	return decision, nil
}

// decideForEmptyNode joins the first responding cluster that has a place for the node. If there is none, it returns
// the first refusal, so one address that leads to another cluster does not keep the node from its own.
func decideForEmptyNode(c Config, peers []recovery.Peer, decision Decision) (_ Decision, refusal error) {
	if err := recovery.RefuseBesideEtcd(peers, c.Existing); err != nil {
		return decision, err
	}
	for _, p := range peers {
		// With the initial cluster state "new", this node ignores a cluster that has another token.
		if p.ClusterID == "" || !c.Existing && p.ClusterID != c.ClusterID || isOutranked(p, peers) {
			continue
		}
		address, err := placeIn(c, p)
		if unresolved, ok := errors.AsType[unresolvedError](err); ok {
			decision.Unresolved = string(unresolved)
			continue
		}
		if err != nil {
			refusal = cmp.Or(refusal, err)
			continue
		}
		decision.Action = Join
		decision.Address = address
		decision.ClusterID = p.ClusterID
		decision.ExplicitBootstrap = true
		return decision, nil
	}
	switch {
	case decision.Unresolved != "":
		decision.Action = Wait
		return decision, nil
	case !c.Existing:
		decision.Action = Bootstrap
	case c.Alone:
		decision.Action = Join // through the members that call it
	default:
		decision.Action = Wait
	}
	return decision, refusal
}

// isOutranked reports whether p lists no places although another peer with its token does.
func isOutranked(p recovery.Peer, peers []recovery.Peer) bool {
	knowsMore := func(other recovery.Peer) bool { return other.ClusterID == p.ClusterID && len(other.Places) > 0 }
	return len(p.Places) == 0 && slices.ContainsFunc(peers, knowsMore)
}

// placeIn returns the address under which the node must join the cluster of p, as that cluster spells it.
//
// etcd ignores the token of a new member, so a reservation accepts any token. A member that has lost its disk must
// have the right token, and etcd would not let it rejoin at all. A different token is then the only remaining
// evidence that the node was meant for another cluster.
func placeIn(c Config, p recovery.Peer) (address string, err error) {
	k := slices.IndexFunc(p.Places, func(place core.Place) bool { return place.Name == c.Name })
	if k < 0 && len(p.Places) > 0 {
		return reservationIn(c, p)
	}
	if !c.DefaultClusterID && p.ClusterID != c.ClusterID {
		return "", fmt.Errorf("--initial-cluster-token is %q, but %s belongs to a cluster with the token %q. Next: check "+
			"that the URLs in --initial-cluster lead to the right cluster. If they do, pass its token",
			c.ClusterID, p.Name, p.ClusterID)
	}
	if k < 0 || p.Places[k].Anywhere {
		return c.Address, nil // the peer has no vote or runs release 0.4.0, so only the cluster can decide
	}
	place := p.Places[k]
	if address, err := c.find(place.Addresses); address != "" || err != nil {
		return address, err
	}
	return "", fmt.Errorf("this empty node has the peer URL %s, but the cluster of %s lists another for its member %s (%s). "+
		"Next: check that the URLs in --initial-cluster lead to the right cluster. If the member has moved, record its "+
		"new URL with etcdctl member update", c.PeerURLs(c.Address), p.Name, c.Name, c.describe(place.Addresses))
}

func reservationIn(c Config, p recovery.Peer) (address string, err error) {
	var reserved []string
	for _, place := range p.Places {
		if place.Name == "" {
			reserved = append(reserved, place.Addresses...)
		}
	}
	if address, err := c.find(reserved); address != "" || err != nil {
		return address, err
	}
	return "", fmt.Errorf("the cluster of %s has no member %s, and nobody has added the peer URL %s (added URLs: %s). "+
		"Next: check --name, and that the URLs in --initial-cluster lead to the right cluster. If this node is new to "+
		"it, run etcdctl member add %[2]s --peer-urls %[3]s", p.Name, c.Name, c.PeerURLs(c.Address), c.describe(reserved))
}

// unresolvedError is an address with a host name that cannot be resolved yet.
type unresolvedError string

func (e unresolvedError) Error() string { return "cannot resolve " + string(e) }

// find is like spellingAmong, but returns an unresolvedError if the result may change once a host name resolves. The
// record of a new pod often appears only after its start.
func (c *Config) find(addresses []string) (string, error) {
	if address := c.spellingAmong(addresses); address != "" || len(addresses) == 0 || c.Resolves == nil {
		return address, nil
	}
	for _, address := range slices.Concat(addresses, []string{c.Address}) {
		if !c.Resolves(address) {
			return "", unresolvedError(address)
		}
	}
	return c.spellingAmong(addresses), nil // a record may have appeared since the first comparison
}

// spellingAmong returns the first of the addresses that leads to the node, or "" if there is none.
func (c *Config) spellingAmong(addresses []string) string {
	for _, address := range addresses {
		if address != "" && c.SameEndpoint(address, c.Address) {
			return address
		}
	}
	return ""
}

func (c *Config) describe(addresses []string) string {
	var urls []string
	for _, address := range addresses {
		if address != "" {
			urls = append(urls, c.PeerURLs(address))
		}
	}
	return cmp.Or(strings.Join(urls, " or "), "none")
}
