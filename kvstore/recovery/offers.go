package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Offer describes the data directory of one member of a stopped etcd cluster. Its indexes are those of etcd's log.
// Members exchange it as JSON, so the names of its fields must not change.
type Offer struct {
	Name    string
	ID      uint64 // the member keeps etcd's ID
	Address string // the member's core.Member.Address in the new cluster
	Learner bool
	// HeldVersion is the protocol version at which the member holds the new cluster, or 0.
	HeldVersion byte `json:",omitempty"`
	// Cluster is a text that identifies etcd's cluster and all of its members, as this directory records them.
	Cluster string
	// Restored is true for a directory that has never had a leader, such as the output of "etcdutl snapshot restore".
	Restored bool
	// Revision and Checksum describe the keys, leases, users and roles in the database.
	Revision int64
	Checksum uint32

	Applied    uint64 // last index that the database contains
	Commit     uint64 // an index that the member has known to be committed
	Last       uint64 // last index in the write-ahead log
	LastUpdate uint64 // like Last, but without the empty entries with which leaders begin their terms

	// Disabled is true once etcd can no longer start on the directory, even after a power loss.
	Disabled bool
}

func (o *Offer) sameData(other Offer) bool {
	return o.Revision == other.Revision && o.Checksum == other.Checksum
}

// Peer is the response of the process at the peer URL of another member. At most one of EtcdServer, ClusterID and
// Offer is set. Like Offer, it is exchanged as JSON.
type Peer struct {
	EtcdServer string // version of etcd, if the process is etcd
	ClusterID  string // set by a node that belongs to a cluster
	Offer      *Offer // set by a node that is converting its directory
	// Places accompanies the ClusterID of a voter, except in release 0.4.0.
	Places []core.Place `json:",omitempty"`

	// The remaining fields are not sent. The node that has sent the probe sets them.

	Name string `json:"-"`
	// IsMember is true if the local etcd directory lists the peer, and false if only the flags do.
	IsMember bool `json:"-"`
	// Problem describes why there is no response, or is empty.
	Problem string `json:"-"`
}

// refuseEtcdPeers returns an error if one of the peers runs etcd. Safety does not depend on it, because neither a
// conversion nor a bootstrap proceeds without all members. The error halts a rollout that replaces one member at a time.
func refuseEtcdPeers(peers []Peer) error {
	for _, p := range peers {
		if p.EtcdServer != "" {
			return remedy.Wrap(fmt.Errorf("member %s runs etcd. Arakoon cannot replace members one at a time, "+
				"because its peer protocol differs", p.Name),
				remedy.Do("stop etcd on all members before you start Arakoon, or start etcd here again"))
		}
	}
	return nil
}

// RefuseBesideEtcd returns an error if the peers of an empty node hold etcd's data, because the node must not
// bootstrap an empty cluster next to that data. A node that only joins may wait for a restored peer, which can add
// it later.
func RefuseBesideEtcd(peers []Peer, onlyJoins bool) error {
	converted := slices.ContainsFunc(peers, func(p Peer) bool { return p.ClusterID != "" })
	converts := func(p Peer) bool { return p.Offer != nil && (!onlyJoins || !p.Offer.Restored) }
	if i := slices.IndexFunc(peers, converts); i >= 0 && !converted {
		ifLost := "go back to etcd as in docs/getting-started/switch-from-etcd.md, and replace this member"
		if peers[i].Offer.Restored {
			ifLost = "restore the same snapshot on every member"
		}
		return remedy.Wrap(fmt.Errorf("member %s is converting etcd's data, but this directory is empty", peers[i].Name),
			remedy.Do("check that its disk is mounted. If the data is lost, %s", ifLost))
	}
	return refuseEtcdPeers(peers)
}

// refuseRunningMember returns the error for a member that already belongs to a cluster of Arakoon. That cluster may be
// empty, if the member has lost its disk and lists only itself.
func refuseRunningMember(own Offer, p Peer) error {
	otherwise := "restore each of them"
	if !own.Restored {
		otherwise = "go back to etcd as in docs/getting-started/switch-from-etcd.md, or restore each of them"
	}
	return remedy.Wrap(
		fmt.Errorf("member %s already runs in an Arakoon cluster, beside which etcd's data must not found another", p.Name),
		remedy.Do("if that cluster has your data, %s. To give its data up instead, for example because %s has lost its disk "+
			"and started empty, stop all of its members and %s", joinInstead, p.Name, otherwise))
}

// collectOffers returns the offers of all members sorted by name, or the members that have made none.
func collectOffers(own Offer, peers []Peer) (offers []Offer, missing []Peer, err error) {
	offers = append(offers, own)
	for _, p := range peers {
		switch {
		case !p.IsMember:
			if err := refuseOutsider(own, p); err != nil {
				return nil, nil, err
			}
		case p.ClusterID != "":
			return nil, nil, refuseRunningMember(own, p)
		case p.Offer == nil:
			missing = append(missing, p)
		case p.Offer.Name != p.Name || p.Offer.Cluster != own.Cluster:
			// The voters decide what can be committed, so the rule of chooseFounder needs agreement about them.
			return nil, nil, remedy.Wrap(fmt.Errorf("the directory of %s lists other members than this one, or "+
				"belongs to another cluster", p.Name),
				remedy.Do("if you have restored a snapshot, restore it on all members with the same "+
					"--initial-cluster and token. Otherwise %s", RestartEtcd))
		case p.Offer.Restored != own.Restored || own.Restored && !p.Offer.sameData(own):
			// A restore resets the index, so the highest index would not identify the newest data.
			return nil, nil, remedy.Wrap(fmt.Errorf("the directories of %s and %s were not restored from the same "+
				"snapshot", own.Name, p.Name),
				remedy.Do("restore one snapshot on all members"))
		default:
			offers = append(offers, *p.Offer)
		}
	}
	slices.SortFunc(offers, func(a, b Offer) int { return strings.Compare(a.Name, b.Name) })
	return offers, missing, refuseEtcdPeers(peers)
}

// joinInstead is the next step for a directory that is left over beside a running cluster.
const joinInstead = "move this directory to a safe place, and start the node with --initial-cluster-state existing"

// refuseOutsider returns an error if a peer that only the flags list has a cluster. Either the flags are outdated,
// which etcd does not notice, or the operator expects one cluster and would get two that both accept updates.
//
// An offer counts only if this member's directory was restored. Otherwise the offer may come from a removed member
// that was started by mistake.
func refuseOutsider(own Offer, p Peer) error {
	const correctFlag = "remove it from --initial-cluster"
	separateRestore := p.Offer != nil && own.Restored && !own.Disabled
	switch {
	case p.ClusterID == "" && !separateRestore:
		return nil
	case own.Restored:
		return remedy.Wrap(fmt.Errorf("this directory was restored as a cluster without %s, which --initial-cluster lists "+
			"and which has data too", p.Name),
			remedy.Do("for one cluster, stop all members, move their directories to a safe place, and repeat etcdutl "+
				"snapshot restore on each with its --name, --initial-advertise-peer-urls and --initial-cluster. "+
				"If %s belongs to another cluster, %s. To join that cluster, %s", p.Name, correctFlag, joinInstead))
	default:
		return remedy.Wrap(fmt.Errorf("--initial-cluster lists %s, which is not a member according to etcd's "+
			"data, and another cluster runs at its URL", p.Name),
			remedy.Do("if that entry is outdated, %s. Only if that cluster has newer data, %s", correctFlag, joinInstead))
	}
}

// RestartEtcd is the next step for directories that etcd has left incomplete or unequal.
const RestartEtcd = "start etcd 3.5 or later once more on all members, wait until all are healthy, and stop them cleanly"

// chooseFounder returns the name of the voter with the most advanced database, provided that this database
// contains every update that etcd can have committed. Replaying the rest of a log would need all of etcd's logic.
func chooseFounder(offers []Offer) (string, error) {
	voters := slices.DeleteFunc(slices.Clone(offers), func(o Offer) bool { return o.Learner })
	if len(voters) == 0 {
		return "", remedy.Wrap(errors.New("etcd's directories list no voter"), remedy.Do("%s", RestartEtcd))
	}
	best := slices.MaxFunc(voters, func(a, b Offer) int { return cmp.Compare(a.Applied, b.Applied) })
	// Learners count as holders, because some versions of etcd fail to record a promotion in the database.
	var reaching, ahead int
	var commitAhead bool
	for _, o := range offers {
		if o.Applied == best.Applied && !o.sameData(best) {
			// etcd's database has no checksums, so damage on the founder would spread to all members unnoticed.
			return "", remedy.Wrap(fmt.Errorf("the databases of %s and %s differ although both end at index %d",
				best.Name, o.Name, o.Applied),
				remedy.Do("start etcd, find the damaged member with etcdctl endpoint hashkv --cluster, and "+
					"replace it"))
		}
		if o.Last >= best.Applied {
			reaching++
		}
		if o.LastUpdate > best.Applied {
			ahead++
			commitAhead = commitAhead || o.Commit > best.Applied
		}
	}
	switch majority := len(voters)/2 + 1; {
	case ahead >= majority || commitAhead:
		// An update is committed once a majority has logged it, and etcd writes its database only later.
		return "", remedy.Wrap(fmt.Errorf("etcd's logs hold updates that may have been acknowledged, but that no "+
			"database contains (the best, on %s, ends at index %d)", best.Name, best.Applied),
			remedy.Do("%s", RestartEtcd))
	case reaching < majority:
		// The index then belongs to another history, such as the one before a restore of the other members.
		return "", remedy.Wrap(fmt.Errorf("the database of %s ends at index %d, which the logs of a majority do "+
			"not reach", best.Name, best.Applied),
			remedy.Do("check that its directory belongs to this cluster. Then %s", RestartEtcd))
	}
	return best.Name, nil
}
