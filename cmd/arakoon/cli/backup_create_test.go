package cli

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestBackup_AnEmptyNodeNeverReplacesAGoodBackup(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.ok("m10", "arakoon node backup arakoon_2 nightly.db; arakoon backup create nightly.backup; cksum nightly.* > sums")
	for n := range 3 {
		m.powerOff(machineOf(n))
	}
	m.ok("m12", "rm -r data; mkdir data")
	m.startService("m12")
	for _, line := range []string{"node backup arakoon_2 nightly.db", "backup create nightly.backup", "--backup-db ricky 192.168.1.12 " + m.clientPort() + " nightly.db"} {
		for _, flags := range shortCases(1, " --allow-stale --force", "") {
			out, code := m.run("m10", "arakoon "+line+flags)
			require.NotEqual(t, term.ExitOK, code, line)
			require.Contains(t, out, "has not joined a cluster", line)
		}
	}
	m.ok("m10", "cksum nightly.* | cmp - sums")
}

func (m *machines) clientPort() string { return strings.TrimPrefix(m.here.Replace(":4000"), ":") }

func TestBackup_ANodeThatIsCutOffYieldsOnlyABackupMarkedAsStale(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.ok("m10", "arakoon node backup arakoon_2 /dev/null") // the node now has the first key
	m.stopService("m12")
	m.await("m10", "arakoon set second value")
	require.Contains(t, m.ok("m10", "arakoon backup create good.backup; cp good.backup kept"), ": 2 keys")
	m.powerOff("m10")
	m.powerOff("m11")
	m.startService("m12")

	for file, command := range map[string]string{"stale.db": "node backup arakoon_2 ", "stale.backup": "backup create "} {
		line := command + file
		out := m.expires(term.ExitUnavailable, "m10", "arakoon "+line,
			"cannot confirm that it has every acknowledged write")
		require.Contains(t, out, "--allow-stale")
		m.ok("m10", "test ! -e "+file)

		out = m.expires(term.ExitOK, "m10", "arakoon "+line+" --allow-stale",
			"warning: the backup from arakoon_2 may lack acknowledged writes")
		require.Regexp(t, `: 1 keys.* at instance \d+, possibly stale`, out)
	}
	require.Contains(t, m.ok("m10", "arakoon backup list stale.backup"), "possibly stale")
	m.expires(term.ExitUsage, "m10", "arakoon backup create good.backup --allow-stale",
		"is more recent than the new backup")
	m.ok("m10", "cmp good.backup kept")
}

// faultOffset is the position in the responses of a connection at which a faultyLink acts. Only a
// backup is that long.
const faultOffset = 100 << 10

// faultyLink forwards connections to nodes, and spoils a limited number of backups.
type faultyLink struct {
	cuts, flips atomic.Int32 // numbers of backups still to cut off and to corrupt
}

// listen returns the address of a new proxy for the node at address.
func (l *faultyLink) listen(t *testing.T, address string) net.Addr {
	listener := nettest.Listen(t, "127.0.0.1:0")
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.forward(conn, address)
		}
	}()
	return listener.Addr()
}

// forward ignores errors, because each of them ends the connection.
func (l *faultyLink) forward(conn net.Conn, address string) {
	defer conn.Close()
	node, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer node.Close()
	go func() {
		_, _ = io.Copy(node, conn)
		_ = node.Close()
	}()
	if _, err := io.CopyN(conn, node, faultOffset); err != nil || l.cuts.Add(-1) >= 0 {
		return
	}
	if l.flips.Add(-1) >= 0 {
		var b [1]byte
		_, _ = node.Read(b[:])
		_, _ = conn.Write([]byte{^b[0]})
	}
	_, _ = io.Copy(conn, node)
}

func TestBackup_SurvivesBrokenConnectionsOrKeepsTheOldFile(t *testing.T) {
	m := threeMachines(t, fileWithLease(steadyLease, "", 0, 1, 2))
	m.ok("m10", "head -c 300000 /dev/urandom | arakoon set large -")
	var link faultyLink
	var endpoints []string
	for n := range 3 {
		endpoints = append(endpoints, fmt.Sprintf("arakoon_%d=%v", n, link.listen(t, m.here.Replace(fmt.Sprintf("192.168.1.1%d:4000", n)))))
	}
	arakoon := "arakoon --cluster ricky --endpoints " + strings.Join(endpoints, ",")
	m.awaitVotes()

	link.cuts.Store(1)
	link.flips.Store(1)
	out := m.ok("m10", arakoon+" backup create b.backup; arakoon backup verify b.backup; cp b.backup kept")
	require.Contains(t, out, "closed the connection")
	require.Contains(t, out, "has a wrong checksum")

	link.cuts.Store(3)
	require.Contains(t, m.exits(term.ExitUnavailable, "m10", arakoon+" backup create b.backup"), "no backup was written")
	link.cuts.Store(1)
	require.Contains(t, m.exits(term.ExitFailure, "m10", arakoon+" node backup arakoon_1 b.backup"),
		"closed the connection")
	m.ok("m10", "cmp b.backup kept; ! ls *.part")

	link.cuts.Store(1)
	require.Contains(t, m.exits(term.ExitFailure, "m10", arakoon+" backup create - > piped"), "the output is incomplete")
	m.exits(term.ExitIntegrity, "m10", "arakoon backup verify piped")
}
