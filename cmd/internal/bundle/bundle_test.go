package bundle

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// machine is a directory that stands for the file system of one machine.
type machine struct {
	t          *testing.T
	root, home string
}

func newMachine(t *testing.T) *machine {
	root := t.TempDir()
	return &machine{t: t, root: root, home: filepath.Join(root, "var/data")}
}

func (m *machine) configFile() string { return filepath.Join(m.root, "etc/arakoon.ini") }

// cluster creates a cluster whose node "here" runs on m.
func (m *machine) cluster(id string, plaintext bool, port int) *Source {
	path := filepath.Join(m.t.TempDir(), "arakoon.ini")
	nodes := []configfile.Node{{Name: "here", Host: "127.0.0.1", Port: port}, {Name: "far", Host: "203.0.113.1", Port: port}}
	require.NoError(m.t, configfile.Write(path, configfile.Cluster{ID: id, Home: m.home, Nodes: nodes, Plaintext: plaintext, ExplicitBootstrap: true}))
	s, err := OpenSource(path)
	require.NoError(m.t, err)
	return s
}

func (m *machine) install(s *Source, name string, o Options) error {
	require.NoError(m.t, s.Write(name))
	b, err := Read(Path(s.Config.File, name))
	require.NoError(m.t, err)
	o.ConfigFile = m.configFile()
	plan, err := b.Plan(o)
	if err != nil {
		return err
	}
	return plan.Apply()
}

func (m *machine) write(path, content string) {
	require.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(m.t, os.WriteFile(path, []byte(content), 0o644))
}

// files describes the mode and the contents of all files and directories.
func (m *machine) files() map[string]string {
	all := map[string]string{}
	require.NoError(m.t, filepath.Walk(m.root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // a directory has none
		all[strings.TrimPrefix(path, m.root)] = fmt.Sprintf("%v %x", info.Mode(), sha256.Sum256(content))
		return nil
	}))
	return all
}

func TestRefusedInstallationChangesNothing(t *testing.T) {
	installed := func(m *machine, s *Source) { require.NoError(m.t, m.install(s, "here", Options{})) }
	hasData := func(m *machine, _ *Source) { m.write(filepath.Join(m.home, "001.tlog"), "data") }
	other := func(id string, plaintext bool, port int) func(*machine, *Source) {
		return func(m *machine, _ *Source) { installed(m, m.cluster(id, plaintext, port)) }
	}
	for name, c := range map[string]struct {
		prepare   func(*machine, *Source)
		plaintext bool
		bundle    string
		options   Options
		want      string
	}{
		"another machine":   {bundle: "far", want: "not an address of this machine"},
		"a second marker":   {prepare: installed, options: Options{NewCluster: true, Update: true}, want: "applies only to the first installation"},
		"another ID":        {prepare: other("other", true, 4000), options: Options{Update: true}, want: "belongs to cluster other"},
		"another CA":        {prepare: other("ricky", false, 4000), options: Options{Update: true}, want: "certificates of another cluster"},
		"without the CA":    {prepare: other("ricky", false, 4000), plaintext: true, options: Options{Update: true}, want: "another cluster"},
		"other nodes":       {prepare: other("ricky", true, 5000), plaintext: true, options: Options{Update: true}, want: "also named ricky"},
		"unknown data":      {prepare: hasData, want: "may belong to another cluster"},
		"a marker for data": {prepare: hasData, options: Options{NewCluster: true, Update: true}, want: "already holds the data"},
		"a user for a node": {prepare: installed, bundle: "alice", options: Options{Update: true}, want: "would be replaced by that of alice"},
		"an unreadable file": {
			prepare: func(m *machine, _ *Source) { m.write(m.configFile(), "nonsense") },
			options: Options{Update: true}, want: "cannot determine which cluster"},
		"an edited file": {
			prepare: func(m *machine, s *Source) { m.write(m.configFile(), s.text.String()+"# edited\n") },
			want:    "pass --update"},
		"another CA key": {
			prepare: func(m *machine, _ *Source) { m.write(filepath.Join(m.root, "etc/arakoon-tls/ca.key"), "newer") },
			bundle:  "admin", options: Options{Update: true}, want: "differs from the CA key"},
		"a failure at the last file": {
			prepare: func(m *machine, _ *Source) { m.write(filepath.Join(m.root, "etc/arakoon.installed/file"), "") },
			options: Options{NewCluster: true}, want: "cannot write"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			s := m.cluster("ricky", c.plaintext, 4000)
			if c.prepare != nil {
				c.prepare(m, s)
			}
			if c.bundle == "" {
				c.bundle = "here"
			}
			before := m.files()
			require.ErrorContains(t, m.install(s, c.bundle, c.options), c.want)
			require.Equal(t, before, m.files())
		})
	}
}

func TestANodeThatMissedTheReplacementOfTheCACanFollowTheAdvice(t *testing.T) {
	m := newMachine(t)
	require.NoError(t, m.install(m.cluster("ricky", false, 4000), "here", Options{}))
	replaced := m.cluster("ricky", false, 4000)
	require.ErrorContains(t, m.install(replaced, "here", Options{Update: true}), "move that directory elsewhere")
	require.NoError(t, os.Rename(filepath.Join(m.root, "etc/arakoon-tls"), filepath.Join(m.root, "old")))
	require.NoError(t, m.install(replaced, "here", Options{Update: true}))
}

func TestAUserAcceptsANewCAOnlyForTheSameCluster(t *testing.T) {
	m := newMachine(t)
	require.NoError(t, m.install(m.cluster("ricky", false, 4000), "alice", Options{}))
	update := Options{Update: true}
	require.ErrorContains(t, m.install(m.cluster("other", false, 4000), "alice", update), "another cluster")
	require.ErrorContains(t, m.install(m.cluster("ricky", false, 5000), "alice", update), "another cluster")
	replaced := m.cluster("ricky", false, 4000)
	require.ErrorContains(t, m.install(replaced, "bob", update), "another cluster")
	require.ErrorContains(t, m.install(replaced, "alice", Options{}), "pass --update")
	require.NoError(t, m.install(replaced, "alice", update))
}

func TestModesDoNotDependOnTheUmask(t *testing.T) {
	for _, mask := range []int{0, 0o077} {
		m := newMachine(t)
		s := m.cluster("ricky", false, 4000)
		old := syscall.Umask(mask)
		err := m.install(s, "here", Options{})
		syscall.Umask(old)
		require.NoError(t, err)
		var modes []string
		for path, description := range m.files() {
			if path != "" {
				modes = append(modes, path+" "+strings.Fields(description)[0])
			}
		}
		require.ElementsMatch(t, []string{
			"/etc drwxr-xr-x", "/etc/arakoon.ini -rw-r--r--", "/etc/arakoon.installed -rw-r--r--", "/etc/arakoon-tls drwxr-xr-x",
			"/etc/arakoon-tls/ca.crt -rw-r--r--", "/etc/arakoon-tls/here.crt -rw-r--r--", "/etc/arakoon-tls/here.key -rw-------",
			"/var drwxr-xr-x", "/var/data drwxr-x---",
		}, modes)
	}
}

func TestOnlyNewClusterCreatesTheMarker(t *testing.T) {
	for _, newCluster := range []bool{false, true} {
		m := newMachine(t)
		require.NoError(t, m.install(m.cluster("ricky", false, 4000), "here", Options{NewCluster: newCluster}))
		_, err := os.Stat(filepath.Join(m.home, replica.NewClusterMarker))
		require.Equal(t, newCluster, err == nil)
	}
}

// A change to the gzip header or to its padding bits may leave the contents intact.
func TestDamageIsRefusedOrHarmless(t *testing.T) {
	s := newMachine(t).cluster("ricky", false, 4000)
	require.NoError(t, s.Write("here"))
	path := Path(s.Config.File, "here")
	want, err := Read(path)
	require.NoError(t, err)
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	stride := 1
	if testing.Short() {
		stride = 11
	}
	for i := 0; i < len(whole); i += stride {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1 << (i % 8)
		for _, damaged := range [][]byte{flipped, whole[:i]} {
			require.NoError(t, os.WriteFile(path, damaged, 0o600))
			got, err := Read(path)
			if err != nil {
				require.ErrorContains(t, err, "Next: ")
				continue
			}
			require.Len(t, damaged, len(whole), "a truncated bundle was accepted")
			require.Equal(t, want, got, "byte %d", i)
		}
	}
}

func TestPartsOfABundleMustFitTogether(t *testing.T) {
	m := newMachine(t)
	s := m.cluster("ricky", false, 4000)
	foreign, err := m.cluster("ricky", false, 4000).create("admin")
	require.NoError(t, err)
	for want, change := range map[string]func(*Bundle){
		"not a valid certificate name":  func(b *Bundle) { b.Name = "../../admin" },
		"not a certificate and its key": func(b *Bundle) { b.key = foreign.key },
		"ca.key does not match":         func(b *Bundle) { b.caKey = foreign.caKey },
		"cannot be used":                func(b *Bundle) { b.cert, b.key = foreign.cert, foreign.key },
		"belongs to admin":              func(b *Bundle) { b.Name = "alice" },
		"do not match the node name":    func(b *Bundle) { b.Kind = Node },
		"disagree about the use of TLS": func(b *Bundle) { b.ca = nil },
	} {
		b, err := s.create("admin")
		require.NoError(t, err)
		change(b)
		encoded, err := b.encode()
		require.NoError(t, err)
		path := filepath.Join(m.root, "changed.bundle")
		require.NoError(t, os.WriteFile(path, encoded, 0o600))
		_, err = Read(path)
		require.ErrorContains(t, err, want)
	}
}

func TestOnlyTheAdministratorGetsTheKeyOfTheCA(t *testing.T) {
	s := newMachine(t).cluster("ricky", false, 4000)
	for _, name := range []string{"here", "alice", "admin"} {
		b, err := s.create(name)
		require.NoError(t, err)
		require.Equal(t, name == "admin", b.caKey != nil, name)
	}
}

func TestMovedNodeGetsACertificateForItsNewAddress(t *testing.T) {
	path := newMachine(t).cluster("ricky", false, 4000).Config.File
	_, err := configfile.SetNodes(path, []configfile.Node{{Name: "far", Host: "203.0.113.9"}}, "")
	require.NoError(t, err)
	s, err := OpenSource(path)
	require.NoError(t, err)
	b, err := s.create("far")
	require.NoError(t, err)
	parsed, err := b.certificates()
	require.NoError(t, err)
	require.NoError(t, parsed.Certificate.Leaf.VerifyHostname("203.0.113.9"))
}

func TestMovedNodeCannotCarryItsKeyToANewCA(t *testing.T) {
	s := newMachine(t).cluster("ricky", false, 4000)
	_, err := authority.AddCA(filepath.Dir(s.Config.TLS.CA), time.Now().Add(time.Hour))
	require.NoError(t, err)
	s.Config.Node("far").IPs = []string{"203.0.113.9"}
	require.ErrorContains(t, s.Write("far"), "arakoon tls issue far --force")
}
