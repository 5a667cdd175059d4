package system

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// People try a backup with a device, or pipe it into a compressor. What isn't an ordinary
// file is written to, and stays what it is.
func TestBackupIntoAPipe(t *testing.T) {
	p := begin(t, 1) // a cluster of one has backups, too
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	got := make(chan int, 1)
	go func() { got <- len(read(pipe)) }()
	p.ok("node", "backup", p.Names()[0], pipe)
	info, err := os.Lstat(pipe)
	require.NoError(t, err)
	require.NotZero(t, info.Mode()&os.ModeNamedPipe, "the pipe was replaced by a file")
	require.Greater(t, <-got, 4096)
}

// A listing that runs into its time limit must not look like a whole one.
func TestListingThatIsCutShort(t *testing.T) {
	p := begin(t, 1)
	whole := filepath.Join(t.TempDir(), "whole.tsv")
	out := p.ok("range", "--limit", "0", "-o", "plain")
	require.NoError(t, os.WriteFile(whole, []byte(out), 0o600))
	p.ok("load", whole)
	lines := strings.SplitAfter(out, "\n")
	cut := filepath.Join(t.TempDir(), "cut.tsv")
	require.NoError(t, os.WriteFile(cut, []byte(strings.Join(lines[:len(lines)-2], "")), 0o600))
	said, code := p.run("load", cut)
	require.True(t, code != 0 || strings.Contains(said, "whole"), "load takes a dump that lacks its end, and says: %s", said)
}

// A file that asks for encryption which isn't there is refused: a server that starts
// without it would send everything in clear.
func TestEncryptionThatIsNotThere(t *testing.T) {
	p := prepare(t, 1)
	name := p.Names()[0]
	text := strings.Replace(read(p.ConfigPath()), "[global]", "[global]\ntls_ca_cert = /etc/ca.pem\ntls_service = true", 1)
	require.NoError(t, os.WriteFile(p.ConfigPath(), []byte(text), 0o600))
	said, code := p.run("server", "--node", name)
	require.NotZero(t, code)
	require.Contains(t, said, "has no tls_cert")
	text = strings.Replace(text, "[global]", "[global]\nclear_text = true", 1)
	require.NoError(t, os.WriteFile(p.ConfigPath(), []byte(text), 0o600))
	p.start(name)
}

// A port may be taken for a moment by an outgoing connection, or by the process before.
func TestPortThatIsTakenForAMoment(t *testing.T) {
	p := prepare(t, 1)
	l, err := net.Listen("tcp", p.Address(p.Names()[0]))
	require.NoError(t, err)
	time.AfterFunc(time.Second, func() { _ = l.Close() })
	p.start(p.Names()[0])
	p.lives()
}
