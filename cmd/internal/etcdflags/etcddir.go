package etcdflags

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
)

// readEtcdDir checks the whole etcd directory at path, whose database is db. It returns the offer without its
// address, and replaces the members in cfg by those of the directory.
func (s *settings) readEtcdDir(
	path string, db *backupcmd.EtcdSnapshot, cfg *config.Config, progress recovery.Progress,
) (o recovery.Offer, err error) {
	walDir := cmp.Or(s.walDir(), filepath.Join(path, "wal"))
	wal, err := etcdsnapshot.ReadWAL(os.DirFS(walDir))
	if err != nil {
		return o, remedy.Wrap(fmt.Errorf("cannot read etcd's log in %s: %w", walDir, err),
			remedy.Do("check --wal-dir. Otherwise %s", repairEtcd))
	}
	if _, _, err := db.Check(progress); err != nil {
		return o, err
	}
	contents := &db.Snapshot.Contents
	self := slices.IndexFunc(contents.Members, func(m etcdsnapshot.Member) bool { return m.ID == wal.Member })
	neverLed := wal.Term <= 1 // the first election leads to term 2
	switch {
	case slices.Contains(contents.Alarms.First, etcdsnapshot.AlarmCorrupt):
		return o, remedy.Wrap(errors.New("etcd has raised the alarm CORRUPT, so the data of its members differ"),
			remedy.Do("start etcd, replace the corrupt member, and disarm the alarm"))
	case neverLed && wal.Last != uint64(len(contents.Members)):
		// The log of such a directory has one entry for each member. etcd 3.4 leaves the members of the snapshot in the
		// database, so this member could mistake itself for the only one.
		return o, remedy.Wrap(errors.New("etcd's log and database list different members"),
			remedy.Do("restore the snapshot with etcdutl 3.5 or later. Otherwise %s", recovery.RestartEtcd))
	case self < 0:
		return o, remedy.Wrap(fmt.Errorf("etcd's database does not list this member, %x", wal.Member),
			remedy.Do("if it was removed, move the directory to a safe place. Otherwise %s", recovery.RestartEtcd))
	}
	o = recovery.Offer{
		ID: wal.Member, Learner: contents.Members[self].Learner, Cluster: fmt.Sprint(wal.Cluster, contents.Members),
		Applied: contents.Applied, Commit: wal.Commit, Last: wal.Last, LastUpdate: wal.LastUpdate,
		Restored: neverLed, Revision: contents.Revision, Checksum: contents.Checksum,
	}
	s.useMembers(cfg, contents.Members, self)
	return o, s.err
}

const repairEtcd = "start etcd again, and replace this member if it fails too"

// useMembers replaces the other nodes of cfg by etcd's members, of which the local member is at the index in
// the argument self. etcd ignores --initial-cluster once it has data, so that flag may be outdated or
// missing.
func (s *settings) useMembers(cfg *config.Config, members []etcdsnapshot.Member, self int) {
	const cluster = "initial-cluster"
	cfg.Nodes = cfg.Nodes[:1:1]
	if len(members) == 1 {
		return // "etcdutl snapshot restore" records a default name and URL unless it is given others
	}
	names := map[string]bool{}
	for i, m := range members {
		if m.Name == "" {
			s.err = cmp.Or(s.err, remedy.Wrap(fmt.Errorf("etcd's database has no name for member %x. Either etcd "+
				"is older than 3.5.20 and has not stored it, or the member has never started", m.ID),
				remedy.Do("update etcd to its latest patch release, and start it once on all members. Remove the "+
					"member only if etcdctl member list then shows it as unstarted")))
		} else if names[m.Name] || !address.ValidNodeName(m.Name) {
			s.err = cmp.Or(s.err, remedy.Wrap(fmt.Errorf("the name %q of etcd's member %x is not valid and unique",
				m.Name, m.ID),
				remedy.Do("start etcd, and restart that member with another --name. %s", nameRule)))
		}
		names[m.Name] = true
		n := config.Node{Name: m.Name, Learner: m.Learner}
		for _, text := range m.PeerURLs {
			s.addPeerURL(&n, cluster, s.parseURL(cluster, text))
		}
		if i != self {
			cfg.Nodes = append(cfg.Nodes, n)
			continue
		}
		// Later starts take both values from the flags, and a node with another address assumes that it has moved.
		own := &cfg.Nodes[0]
		own.Learner = m.Learner
		inFlags := address.Address{IPs: own.IPs, MessagingPort: own.MessagingPort}
		inData := address.Address{IPs: n.IPs, MessagingPort: n.MessagingPort}
		own.IPs = n.IPs // the spelling by which the other members know this one
		if own.Name != n.Name || !address.SameResolvedEndpoint(inFlags.String(), inData.String()) {
			s.err = cmp.Or(s.err, remedy.Wrap(errors.New("the flags give this member another name or peer URL "+
				"than etcd's data"),
				remedy.Do("pass --name %q --initial-advertise-peer-urls %q", m.Name, strings.Join(m.PeerURLs, ","))))
		}
	}
	s.completeMembers(cfg)
}

func sameElements(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
