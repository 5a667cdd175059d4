package cli

import (
	"bufio"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// serveAsOCamlNode responds to the requests of a backup on one connection, as the OCaml Arakoon does.
func serveAsOCamlNode(c net.Conn, store string) {
	defer func() { _ = c.Close() }()
	in := bufio.NewReader(c)
	hook := wire.AppendUserHook(nil, wire.Consistency{Strictness: wire.NoGuarantees}, wire.HookMembers)
	encoded := func(op wire.Op) string { return string(wire.AppendCommand(nil, op)) }
	_, _ = in.Discard(len(wire.AppendPrologue(nil, "ricky"))) // the next read reports the error
	request := make([]byte, len(encoded(wire.OpWhoMaster)))
	for {
		if _, err := io.ReadFull(in, request); err != nil {
			return
		}
		switch string(request) {
		case encoded(wire.OpWhoMaster):
			_, _ = c.Write(append(wire.AppendOK(nil), 0)) // no master
		case encoded(wire.OpGetDB):
			_, _ = c.Write(append(wire.AppendInt64(wire.AppendOK(nil), int64(len(store))), store...))
		case encoded(wire.OpUserHook):
			_, _ = in.Discard(len(hook) - len(request))
			_, _ = c.Write(wire.AppendError(nil, command.CodeUserHookNotFound, wire.HookMembers))
			return
		default:
			return
		}
	}
}

func TestBackupDB_CopiesTheStoreOfAnOCamlNodeOnlyAsPossiblyStale(t *testing.T) {
	store := "ToKyO CaBiNeT\n" + strings.Repeat("\x00", 1<<16)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serveAsOCamlNode(c, store)
		}
	}()
	file := filepath.Join(t.TempDir(), "backup.db")
	line := "--backup-db ricky " + strings.Replace(l.Addr().String(), ":", " ", 1) + " " + file

	_, stderr, code := runLine(line)
	require.Equal(t, term.ExitUsage, code)
	require.Contains(t, stderr, "add --allow-stale")
	require.NoFileExists(t, file)

	_, stderr, code = runLine(line + " --allow-stale")
	require.Equal(t, term.ExitOK, code, stderr)
	require.Contains(t, stderr, "possibly stale")
	copied, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, store, string(copied))
}
