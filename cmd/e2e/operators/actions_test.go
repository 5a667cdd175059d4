//go:build e2e

package operators

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// A verb is one kind of action. In the field words, {1} and {2} stand for its machines, and {all} for a list of
// any length. An error of the function do describes a command that has failed, and does not fail the test.
type verb struct {
	words string
	do    func(s *site, m ...*machine) error
}

// accepts reports whether the verb applies to that many machines.
func (v verb) accepts(count int) bool {
	if strings.Contains(v.words, "{all}") {
		return count > 0
	}
	has := func(i int) bool { return strings.Contains(v.words, fmt.Sprintf("{%d}", i)) }
	return (count == 0 || has(count)) && !has(count+1)
}

// always adapts a function that applies to one machine and cannot fail.
func always(do func(*site, *machine)) func(*site, ...*machine) error {
	return func(s *site, m ...*machine) error {
		do(s, m[0])
		return nil
	}
}

// mistake returns a function that restarts a machine once with changed flags.
func mistake(change func(wrong *settings, m []*machine)) func(*site, ...*machine) error {
	return func(s *site, m ...*machine) error {
		wrong := m[0].usual
		change(&wrong, m)
		s.launch(m[0], wrong)
		return nil
	}
}

var verbs = map[string]verb{
	"wait":   {"Wait until all running nodes serve", (*site).wait},
	"start":  {"Start {1} with its usual flags, or let it continue", always((*site).start)},
	"stop":   {"Stop {1} cleanly", always(func(s *site, m *machine) { s.stop(m) })},
	"kill":   {"Kill {1}", always((*site).kill)},
	"freeze": {"Freeze {1}", always(func(s *site, m *machine) { s.signal(m, syscall.SIGSTOP) })},
	"cut":    {"Cut {1} off from the other machines", always((*site).cutOff)},
	"heal":   {"Repair the network", (*site).heal},

	"wipe":        {"Kill {1}, and delete its data directory", always(func(s *site, m *machine) { s.empty(m, "") })},
	"wipe-member": {"Kill {1}, and delete the directory member in its data directory", always(func(s *site, m *machine) { s.empty(m, "member") })},
	"lose":        {"Lose the machine {1} with its disk", always((*site).lose)},
	"copy":        {"Take an image of the disk of {1}", always((*site).takeImage)},
	"roll-back":   {"Kill {1}, and put the image of its disk back", (*site).rollBack},

	"add":         {"Add {1} as a voter", func(s *site, m ...*machine) error { return s.add(m[0], m[0].usual.name, false) }},
	"add-as":      {"Add {1} as a voter with the name of {2}", func(s *site, m ...*machine) error { return s.add(m[0], m[1].usual.name, false) }},
	"add-learner": {"Add {1} as a learner", func(s *site, m ...*machine) error { return s.add(m[0], m[0].usual.name, true) }},
	"promote":     {"Promote {1}", (*site).promote},
	"update":      {"Give {1} another peer URL, with member update and in its flags", (*site).update},
	"remove":      {"Remove {1} from the members", (*site).remove},

	"wrong-name":    {"Restart {1} once with the name of {2}", mistake(func(w *settings, m []*machine) { w.name = m[1].usual.name })},
	"wrong-token":   {"Restart {1} once with another token", mistake(func(w *settings, _ []*machine) { w.token = otherToken })},
	"wrong-address": {"Restart {1} once with another peer URL", mistake(func(w *settings, _ []*machine) { w.port += 100 })},
	"wrong-state": {"Restart {1} once with the other --initial-cluster-state", mistake(func(w *settings, _ []*machine) {
		w.state = map[string]string{"new": "existing", "existing": "new"}[w.state]
	})},
	"second-cluster": {"Run an unrelated cluster on {1}, with the same name and URLs", mistake(func(w *settings, _ []*machine) {
		*w = settings{name: w.name, token: otherToken, state: "new", port: w.port, dir: w.dir + ".second"}
	})},
	"impostor": {"Start a member of an unrelated cluster on {1}, which has the name of {2} and lists our members", (*site).impostor},

	"save":    {"Save a snapshot", (*site).save},
	"restore": {"Kill {all}, and restore the snapshot there with etcdutl", (*site).restore},
	"recover": {"Force a new cluster from {1}, with --force-new-cluster or arakoon cluster recover", (*site).recover},
	"auth":    {"Turn on authentication", (*site).enableAuth},
	"convert": {"Stop etcd, which has run until now, and start the binary under test", (*site).convert},
}

// found creates and starts the initial cluster.
func (s *site) found(form string) {
	first := s.machines[:1]
	if form == static {
		first = s.machines[:3]
	}
	for _, m := range first {
		m.member = true
		m.usual.state = "new"
		m.usual.others = s.othersOf(m, first)
	}
	s.ledger.setVoters(dirsOf(first), true)
	for _, m := range first {
		s.start(m)
	}
	s.requireService()
	if form == grown {
		for _, m := range s.machines[1:3] {
			require.True(s.t, s.await(harness.Timeout, func() bool { return s.add(m, m.id, true) == nil }), "cannot add %s", m.id)
			s.start(m)
			require.True(s.t, s.await(harness.Timeout, func() bool { return s.promote(m) == nil }), "cannot promote %s", m.id)
			s.requireService()
		}
	}
	s.requireService() // so that each member has read the first updates
}

func (s *site) requireService() {
	start := time.Now()
	require.True(s.t, s.await(harness.Timeout, func() bool { return len(s.serving(start)) == len(s.members()) }), "the cluster does not start")
}

// serving returns the machines that have served the cluster under test since the given time.
func (s *site) serving(since time.Time) []*machine {
	return s.filter(func(m *machine) bool {
		return m.member && m.isRunning() && m.client.hasServed(since) && !s.ledger.state(m.started.dir).foreign
	})
}

func dirsOf(machines []*machine) (dirs []string) {
	for _, m := range machines {
		dirs = append(dirs, m.usual.dir)
	}
	return dirs
}

func (s *site) wait(...*machine) error {
	if !s.awaitService(waitDeadline, s.machines) {
		return errors.New("some do not")
	}
	return nil
}

// awaitService waits until each of the machines that can be reached has served. etcd's learners serve no writes.
func (s *site) awaitService(deadline time.Duration, machines []*machine) bool {
	start := time.Now()
	idle := func(m *machine) bool { return m.isReachable() && !m.learner && !m.client.hasServed(start) }
	return s.await(deadline, func() bool { return !slices.ContainsFunc(machines, idle) })
}

func (s *site) cutOff(m *machine) {
	m.cut = true
	for _, other := range s.filter(func(other *machine) bool { return other != m }) {
		require.NoError(s.t, errors.Join(m.Disconnect(other.Host), other.Disconnect(m.Host)))
	}
}

func (s *site) heal(...*machine) error {
	if !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.cut }) {
		return nil
	}
	for _, m := range s.machines {
		require.NoError(s.t, m.Reconnect())
		m.cut = false
	}
	return nil
}

func (s *site) lose(m *machine) {
	s.empty(m, "")
	m.lost = true
}

// takeImage freezes the process during the copy, which then looks like the disk after a crash.
func (s *site) takeImage(m *machine) {
	m.saved = s.ledger.image(m.usual.dir)
	if !m.frozen {
		s.signal(m, syscall.SIGSTOP)
		defer s.signal(m, syscall.SIGCONT)
		time.Sleep(pause / 5) // a thread stops only after its system call
	}
	s.copyDir(m.usual.dir, m.usual.dir+".image")
}

func (s *site) rollBack(machines ...*machine) error {
	m := machines[0]
	if m.saved == nil {
		return errors.New("there is no image")
	}
	s.kill(m)
	s.copyDir(m.usual.dir+".image", m.usual.dir)
	image := *m.saved
	image.outdated = true
	image.established = false // the others may notice that it is older, and then withdraw its vote
	s.ledger.replace(m.usual.dir, &image)
	s.ledger.noteOlderState(image.removals)
	return nil
}

// ask repeats a request on the members in turn, until it succeeds or the deadline passes.
func (s *site) ask(request func(context.Context, *client) error) error {
	err := errors.New("no member is running")
	turn := 0
	s.await(actionDeadline, func() bool {
		members := s.filter(func(m *machine) bool { return m.member && m.isReachable() && s.ledger.hasHistory(m.started.dir) })
		if len(members) == 0 {
			return false
		}
		c := members[turn%len(members)].client
		turn++
		err = c.call(s.t.Context(), func(ctx context.Context) error { return request(ctx, c) })
		return err == nil
	})
	return err
}

// changeMember repeats a change of the member on m, whose entry is nil if the cluster lists none. Each attempt reads the
// members first, because an earlier one may have taken effect after its timeout.
func (s *site) changeMember(m *machine, change func(context.Context, pb.ClusterClient, *pb.Member) error) error {
	defer s.noteVoters()
	return s.ask(func(ctx context.Context, c *client) error {
		entries, err := s.readMembers(ctx, c)
		if err != nil {
			return err
		}
		return change(ctx, pb.NewClusterClient(c.conn), entries[m])
	})
}

// readMembers adopts the members that the cluster lists, and returns their entries.
func (s *site) readMembers(ctx context.Context, c *client) (map[*machine]*pb.Member, error) {
	list, err := pb.NewClusterClient(c.conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	if err != nil {
		return nil, err
	}
	entries := map[*machine]*pb.Member{}
	for _, m := range s.machines {
		for _, entry := range list.Members {
			if strings.Contains(fmt.Sprint(entry.PeerURLs), m.IP+":") {
				entries[m] = entry
			}
		}
		m.member = entries[m] != nil
		m.learner = entries[m].GetIsLearner()
	}
	return entries, nil
}

func (s *site) noteVoters() {
	s.ledger.setVoters(dirsOf(s.filter(func(m *machine) bool { return m.member && !m.learner })), false)
}

func (s *site) add(m *machine, name string, learner bool) error {
	if m.member {
		return errors.New("it is a member already")
	}
	// These are the flags that etcdctl prints.
	m.usual.name = name
	m.usual.state = "existing"
	m.usual.others = s.othersOf(m, s.members())
	m.invited = true
	m.unseen = true
	m.firstName = ""
	s.ledger.noteStart(m.usual.dir, true, true) // its process may be waiting already
	return s.changeMember(m, func(ctx context.Context, cluster pb.ClusterClient, entry *pb.Member) (err error) {
		if entry == nil {
			_, err = cluster.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{s.url(m, m.usual.port)}, IsLearner: learner})
			m.member = err == nil
			m.learner = m.member && learner
		}
		return err
	})
}

func (s *site) promote(machines ...*machine) error {
	m := machines[0]
	return s.changeMember(m, func(ctx context.Context, cluster pb.ClusterClient, entry *pb.Member) (err error) {
		if m.learner {
			_, err = cluster.MemberPromote(ctx, &pb.MemberPromoteRequest{ID: entry.ID})
			m.learner = err != nil
		}
		return err
	})
}

func (s *site) remove(machines ...*machine) error {
	m := machines[0]
	if len(s.members()) == 1 {
		return errors.New("the operator keeps the last member")
	}
	return s.changeMember(m, func(ctx context.Context, cluster pb.ClusterClient, entry *pb.Member) (err error) {
		if entry != nil {
			_, err = cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: entry.ID})
		}
		m.member = err != nil
		m.invited = m.member
		if !m.member {
			s.ledger.noteRemoval(m.usual.dir)
		}
		return err
	})
}

func (s *site) update(machines ...*machine) error {
	m := machines[0]
	port := m.usual.port + 1
	return s.changeMember(m, func(ctx context.Context, cluster pb.ClusterClient, entry *pb.Member) (err error) {
		if entry == nil {
			return nil
		}
		if _, err = cluster.MemberUpdate(ctx, &pb.MemberUpdateRequest{ID: entry.ID, PeerURLs: []string{s.url(m, port)}}); err == nil {
			m.usual.port = port
			s.updateNewMembers()
		}
		return err
	})
}

// updateNewMembers gives the current peer URLs to the members that have yet to join. The others keep their outdated flags.
func (s *site) updateNewMembers() {
	for _, m := range s.members() {
		if m.unseen && !s.ledger.hasHistory(m.usual.dir) {
			m.usual.others = s.othersOf(m, s.members())
		}
	}
}

func (s *site) impostor(m ...*machine) error {
	others := s.filter(func(other *machine) bool { return other.member && other != m[1] })
	s.launch(m[0], settings{name: m[1].usual.name, token: otherToken, state: "existing", port: peerPort,
		others: s.othersOf(m[0], others), dir: m[0].usual.dir + ".second"})
	return nil
}

func (s *site) snapshotPath() string { return filepath.Join(s.dir, "snapshot.db") }

func (s *site) save(...*machine) error {
	return s.ask(func(ctx context.Context, c *client) error {
		held, err := c.read(ctx, false)
		if err != nil {
			return err
		}
		stream, err := pb.NewMaintenanceClient(c.conn).Snapshot(ctx, &pb.SnapshotRequest{})
		var data []byte
		for err == nil {
			var part *pb.SnapshotResponse
			part, err = stream.Recv()
			data = append(data, part.GetBlob()...)
		}
		if !errors.Is(err, io.EOF) {
			return err
		}
		s.snapshot = held
		return os.WriteFile(s.snapshotPath(), data, 0o600)
	})
}

// restore lists all current members, whether or not it restores all of them.
func (s *site) restore(machines ...*machine) error {
	if s.snapshot == nil {
		return errors.New("there is no snapshot")
	}
	machines = slices.DeleteFunc(machines, func(m *machine) bool { return !m.member })
	for _, m := range machines {
		s.kill(m)
	}
	for _, m := range machines {
		m.usual.others = s.othersOf(m, s.members())
		m.learner = false
		require.NoError(s.t, os.RemoveAll(m.usual.dir))
		_, err := harness.Output("", s.Etcdutl, append([]string{"snapshot", "restore", s.snapshotPath()}, s.identityFlags(m, m.usual)...)...)
		if err != nil {
			s.empty(m, "")
			return err
		}
		s.ledger.replace(m.usual.dir, &disk{holds: s.snapshot, outdated: true})
	}
	if len(machines) == len(s.members()) {
		s.ledger.setVoters(dirsOf(machines), true)
	}
	return nil
}

func (s *site) recover(machines ...*machine) error {
	m := machines[0]
	if !m.member || !s.ledger.hasHistory(m.usual.dir) {
		return errors.New("it has no data of the cluster")
	}
	s.kill(m)
	flags := m.usual
	flags.forced = s.running == s.Etcd
	if !flags.forced {
		if out, err := s.arakoon(s.members(), "cluster", "recover", "--data-dir", m.usual.dir, "--yes"); err != nil {
			s.start(m)
			return errors.New(out)
		}
	}
	s.ledger.replace(m.usual.dir, &disk{holds: s.ledger.state(m.usual.dir).holds, outdated: true})
	s.ledger.noteRecovery(m.usual.dir)
	s.launch(m, flags)
	return nil
}

func (s *site) enableAuth(...*machine) error {
	return s.ask(func(ctx context.Context, c *client) error {
		auth := pb.NewAuthClient(c.conn)
		_, err := auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: password})
		if err != nil && !errors.Is(rpctypes.Error(err), rpctypes.ErrUserAlreadyExist) {
			return err
		}
		if _, err := auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}); err != nil {
			return err
		}
		s.hasUsers = true
		_, err = auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
		return err
	})
}

// convert follows the guide, which pauses the clients first.
func (s *site) convert(...*machine) error {
	running := s.filter((*machine).isRunning)
	for _, m := range running {
		m.client.stopRounds()
	}
	s.stop(running...)
	s.running = s.Server
	s.ledger.noteConversion()
	for _, m := range running {
		s.start(m)
	}
	return nil
}
