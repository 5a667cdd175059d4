//go:build e2e

package operators

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	ownToken   = "production"
	otherToken = "staging"
	password   = "secret"
	peerPort   = 2380
)

// These deadlines are generous. A wait ends as soon as its condition holds, so they matter only if it never does.
const (
	requestTimeout = 3 * time.Second
	waitDeadline   = 5 * time.Second  // of the action wait, on which no verdict depends
	actionDeadline = 12 * time.Second // etcd refuses a change of the members for 5 s after a member has connected
	finalDeadline  = 25 * time.Second // more than 20 elections
)

// pause is the time between two actions, and between two rounds of a client.
const pause = 300 * time.Millisecond

// programs holds the paths of the binaries of a run, and of its certificates without their extensions.
type programs struct {
	Server       string // the binary under test
	Arakoon      string // the same binary if it is Arakoon's, and otherwise empty
	Etcd         string
	Etcdutl      string
	Certificates map[string]string // for "ca", "operator" and each machine
}

// A site is the machines of one run, in a network namespace of their own.
type site struct {
	programs
	t          *testing.T
	dir        string
	tls        bool
	running    string // the binary that starts next, which is etcd before a conversion
	machines   []*machine
	ledger     *ledger
	snapshot   keys // the updates that the saved snapshot is known to hold, or nil if there is none
	hasUsers   bool
	hasRunEtcd bool
	outcome    outcome
}

// settings holds the flags of a member that an operator may change.
type settings struct {
	name, token, state string
	port               int    // of the peer URL
	others             string // the other entries of --initial-cluster, each after a comma
	dir                string
	forced             bool // --force-new-cluster
}

// A machine runs at most one process, and one client that talks only to this process.
type machine struct {
	harness.Host
	id    string   // one of machineNames
	usual settings // the flags that a careful operator would use now

	member  bool // the operator intends it to be a member
	learner bool
	invited bool // it was added, although that command may have failed
	unseen  bool // it was added, and has not shown any data of the cluster before its last start
	lost    bool // it stays off
	cut     bool
	frozen  bool

	// firstName is the wrong name with which it was started before it had joined, if there is one.
	firstName string

	started settings // of the last process
	process *harness.Process
	client  *client // nil if the last process was stopped by the test
	saved   *disk   // the state of the copy of its directory, or nil if there is no copy
}

func newSite(t *testing.T, p programs, dir string, s sequence) *site {
	site := &site{programs: p, t: t, dir: dir, tls: s.tls, running: p.Server, ledger: newLedger()}
	if s.has("convert") {
		site.running = p.Etcd
		site.hasRunEtcd = true
	}
	for i, host := range harness.NewHosts(t, len(machineNames), "") {
		id := machineNames[i]
		usual := settings{name: id, token: ownToken, state: "existing", port: peerPort, dir: filepath.Join(dir, id)}
		site.machines = append(site.machines, &machine{Host: host, id: id, usual: usual})
	}
	t.Cleanup(func() {
		for _, m := range site.machines {
			site.kill(m)
		}
	})
	return site
}

// logf records an event of the run.
func (s *site) logf(format string, args ...any) {
	s.outcome.Events = append(s.outcome.Events, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

func (s *site) machine(id string) *machine { return s.machines[slices.Index(machineNames, id)] }

func (s *site) filter(holds func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return !holds(m) })
}

func (s *site) members() []*machine { return s.filter(func(m *machine) bool { return m.member }) }

// wanted returns the members that should serve at the end.
func (s *site) wanted() []*machine {
	return s.filter(func(m *machine) bool { return m.member && !m.lost })
}

func (s *site) url(m *machine, port int) string {
	if s.tls {
		return fmt.Sprintf("https://%s:%d", m.IP, port)
	}
	return fmt.Sprintf("http://%s:%d", m.IP, port)
}

// othersOf returns the entries of --initial-cluster for the given machines, except for self.
func (s *site) othersOf(self *machine, all []*machine) (others string) {
	for _, m := range all {
		if m != self {
			others += "," + m.usual.name + "=" + s.url(m, m.usual.port)
		}
	}
	return others
}

// identityFlags returns the flags that etcd and etcdutl share.
func (s *site) identityFlags(m *machine, with settings) []string {
	peerURL := s.url(m, with.port)
	return []string{"--name", with.name, "--data-dir", with.dir, "--initial-advertise-peer-urls", peerURL,
		"--initial-cluster", with.name + "=" + peerURL + with.others, "--initial-cluster-token", with.token}
}

func (s *site) flags(m *machine, with settings) []string {
	flags := append(s.identityFlags(m, with), "--initial-cluster-state", with.state, "--bcrypt-cost", "4",
		"--listen-peer-urls", s.url(m, with.port),
		"--listen-client-urls", s.url(m, clientPort), "--advertise-client-urls", s.url(m, clientPort))
	if with.forced {
		flags = append(flags, "--force-new-cluster")
	}
	if s.tls {
		own := s.Certificates[m.id]
		for _, prefix := range []string{"--", "--peer-"} {
			flags = append(flags, prefix+"cert-file", own+".crt", prefix+"key-file", own+".key",
				prefix+"trusted-ca-file", s.Certificates["ca"]+".crt", prefix+"client-cert-auth")
		}
	}
	return flags
}

func (m *machine) isRunning() bool { return m.client != nil && m.process.Running() == nil }

// isReachable reports whether other machines can talk to a process on m.
func (m *machine) isReachable() bool { return m.isRunning() && !m.frozen && !m.cut }

// takesToken reports whether a start may ignore its token. A new member is recognized by its peer URL, and takes the
// token from the peers that it lists, as with etcd. The test cannot observe when the cluster records the member's
// disk, so the member counts as new until it has served a read.
func (m *machine) takesToken(with settings) bool {
	return m.unseen && with.state == "existing" && with.others == m.usual.others && with.dir == m.usual.dir
}

// launch replaces the process of m.
func (s *site) launch(m *machine, with settings) {
	s.kill(m)
	m.started = with
	m.lost = false
	if m.member && m.unseen && with.name != m.usual.name {
		m.firstName = with.name
	}
	// With another name and no peers, nothing in the flags refers to the cluster.
	refersToCluster := (with.token == ownToken || m.takesToken(with)) && (with.name == m.usual.name || with.others != "")
	s.ledger.noteStart(with.dir, refersToCluster, m.member || m.invited)
	cmd := m.Command("/", harness.NamedEtcd(s.t, s.running), s.flags(m, with)...)
	m.process = harness.StartProcess(s.t, cmd, filepath.Join(s.dir, m.id+".log"))
	m.client = s.newClient(m)
	s.noteIsolation()
}

// start starts m with its usual flags, unless it is running. It lets a frozen process continue.
func (s *site) start(m *machine) {
	if !m.isRunning() {
		s.launch(m, m.usual)
	} else if m.frozen {
		s.signal(m, syscall.SIGCONT)
	}
}

func (s *site) signal(m *machine, signal syscall.Signal) {
	if m.isRunning() {
		_ = m.process.Signal(signal) // it may have exited since the check
		m.frozen = signal == syscall.SIGSTOP
	}
}

// stop asks the processes to exit, and kills those that do not.
func (s *site) stop(machines ...*machine) {
	for _, m := range machines {
		s.signal(m, syscall.SIGCONT)
		s.signal(m, syscall.SIGTERM)
	}
	s.await(actionDeadline, func() bool { return !slices.ContainsFunc(machines, (*machine).isRunning) })
	for _, m := range machines {
		s.kill(m)
	}
}

func (s *site) kill(m *machine) {
	if m.client != nil {
		m.process.Kill()
		m.client.close()
		m.client = nil
		m.frozen = false
		m.unseen = m.unseen && !s.ledger.hasHistory(m.started.dir)
	}
}

// empty kills m and removes a part of its data directory, or all of it if the part is empty.
func (s *site) empty(m *machine, part string) {
	s.kill(m)
	require.NoError(s.t, os.RemoveAll(filepath.Join(m.usual.dir, part)))
	remainder := &disk{}
	// Until a conversion has finished, etcd's data is outside the directory member, and the node converts it again.
	if _, err := os.Stat(filepath.Join(m.usual.dir, "CONVERSION")); err == nil {
		remainder = &disk{converting: true, foreign: s.ledger.state(m.usual.dir).foreign}
	}
	s.ledger.replace(m.usual.dir, remainder)
}

// copyDir replaces the target directory by a copy of the source directory, which may be missing.
func (s *site) copyDir(from, to string) {
	require.NoError(s.t, os.RemoveAll(to))
	if _, err := os.Stat(from); err == nil {
		out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput()
		require.NoError(s.t, err, "%s", out)
	}
}

// noteIsolation informs the ledger of each process that lists only itself with the state new, and that no other member
// can call. The members do not call a machine that was removed.
func (s *site) noteIsolation() {
	for _, m := range s.filter((*machine).isRunning) {
		calls := func(other *machine) bool {
			return other != m && other.member && other.isReachable() && s.ledger.hasHistory(other.started.dir) && !s.prepares(other)
		}
		isCalled := m.member && m.isReachable() && m.started.port == m.usual.port && len(s.filter(calls)) > 0
		if m.started.others == "" && m.started.state == "new" && !isCalled {
			s.ledger.noteUnreachable(m.started.dir)
		}
	}
}

// prepares reports whether m is still checking etcd's data before a conversion. It calls no member until then.
func (s *site) prepares(m *machine) bool {
	log, _ := os.ReadFile(filepath.Join(s.dir, m.id+".log"))
	converts := s.hasRunEtcd && s.running == s.Arakoon
	return converts && !bytes.Contains(log, []byte("waiting until all members")) && !bytes.Contains(log, []byte(`"node started"`))
}

// await waits for a condition, and reports whether it holds before the deadline.
func (s *site) await(deadline time.Duration, holds func() bool) bool {
	for end := time.Now().Add(deadline); !holds(); time.Sleep(pause / 5) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// lastLine returns the last line of the log of m, apart from those about requests.
func (s *site) lastLine(m *machine) (last string) {
	text, _ := os.ReadFile(filepath.Join(s.dir, m.id+".log")) // a machine that has never run has no log
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, "slow request") {
			last = strings.TrimSpace(line)
		}
	}
	return last
}

// arakoon runs a command with the endpoints of the given machines, and returns its output.
func (s *site) arakoon(machines []*machine, args ...string) (string, error) {
	var endpoints []string
	for _, m := range machines {
		endpoints = append(endpoints, s.url(m, clientPort))
	}
	args = append(args, "--endpoints", strings.Join(endpoints, ","))
	if s.tls {
		own := s.Certificates["operator"]
		args = append(args, "--tls-ca-cert", s.Certificates["ca"]+".crt", "--tls-cert", own+".crt", "--tls-key", own+".key")
	}
	if s.hasUsers {
		args = append(args, "--user", "root:"+password)
	}
	cmd := exec.Command(s.Arakoon, args...)
	cmd.Env = []string{}
	out, err := cmd.CombinedOutput()
	return string(out), err
}
