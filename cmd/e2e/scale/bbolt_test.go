//go:build e2e

package scale

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file implements the baseline for range queries: a process that serves ranges from bbolt over
// the native protocol, so that it pays for sockets and encoding just as a node does.

const (
	// bboltFileEnv names a bbolt file. If it is set, the test binary serves that file instead of
	// running tests.
	bboltFileEnv = "ARAKOON_E2E_BBOLT_FILE"
	// bboltCluster is the cluster ID that clients of the bbolt server must send.
	bboltCluster = "bbolt"
)

var bboltBucket = []byte("b")

// startBBolt starts a bbolt server with the given keys in a child process, and returns its address.
func startBBolt(t *testing.T, keys rawload.Keys) string {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(self)
	cmd.Env = append(cmd.Environ(), bboltFileEnv+"="+writeBBolt(t, keys))
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		assert.NoError(t, stdin.Close())
		assert.NoError(t, cmd.Wait())
	})
	address, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err, "the bbolt server did not start")
	return strings.TrimSpace(address)
}

// writeBBolt creates a bbolt file with the given keys, and returns its path.
func writeBBolt(t *testing.T, keys rawload.Keys) string {
	t.Helper()
	const keysPerTransaction = 100_000
	path := filepath.Join(t.TempDir(), "bbolt.db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true})
	require.NoError(t, err)
	for first := 0; first < keys.Count; first += keysPerTransaction {
		require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
			bucket, err := tx.CreateBucketIfNotExists(bboltBucket)
			if err != nil {
				return err
			}
			bucket.FillPercent = 0.9
			for i := first; i < min(first+keysPerTransaction, keys.Count); i++ {
				if err := bucket.Put(keys.AppendName(nil, i), keys.AppendValue(nil, uint64(i))); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	require.NoError(t, db.Sync())
	require.NoError(t, db.Close())
	return path
}

// serveBBolt runs in the child process. It prints its address and serves until its standard input
// is closed, which also happens if the parent crashes.
func serveBBolt(path string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(listener.Addr())
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go func() {
				// Network errors are expected, because the load closes connections that are in use.
				err := serveRanges(db, conn)
				var netErr net.Error
				if !errors.Is(err, io.EOF) && !errors.As(err, &netErr) {
					log.Fatal(err)
				}
				_ = conn.Close()
			}()
		}
	}()
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// serveRanges responds to RANGE_ENTRIES requests until an error occurs or the client disconnects.
func serveRanges(db *bbolt.DB, conn net.Conn) error {
	r := bufio.NewReader(conn)
	if _, err := r.Discard(len(wire.AppendPrologue(nil, bboltCluster))); err != nil {
		return err
	}
	var scanner wire.Scanner
	var frame, response []byte
	for {
		b, err := r.ReadByte()
		if err != nil {
			return err
		}
		frame = append(frame, b)
		n, err := scanner.Scan(frame)
		if err != nil {
			return err
		}
		if n == 0 {
			continue
		}
		request, err := wire.DecodeRequest(frame)
		if err != nil {
			return err
		}
		query, ok := request.Query.(command.RangeEntries)
		if !ok {
			return fmt.Errorf("the bbolt server does not support %v", request.Op)
		}
		frame = frame[:0]
		response, err = appendRange(response[:0], db, query)
		if err != nil {
			return err
		}
		if _, err := conn.Write(response); err != nil {
			return err
		}
	}
}

// appendRange appends the response to a query. The protocol sends the entries in reverse order.
func appendRange(response []byte, db *bbolt.DB, query command.RangeEntries) ([]byte, error) {
	type entry struct{ key, value []byte }
	err := db.View(func(tx *bbolt.Tx) error {
		var entries []entry
		cursor := tx.Bucket(bboltBucket).Cursor()
		for k, v := cursor.Seek([]byte(query.First.Key)); k != nil && len(entries) < int(query.Max); k, v = cursor.Next() {
			entries = append(entries, entry{k, v})
		}
		response = wire.AppendOK(response)
		response = wire.AppendInt32(response, int32(len(entries)))
		for _, e := range slices.Backward(entries) {
			response = wire.AppendString(response, e.key)
			response = wire.AppendString(response, e.value)
		}
		return nil
	})
	return response, err
}

func TestBBoltServerEncodesRangesLikeANode(t *testing.T) {
	keys := rawload.Keys{Count: 100, Value: 3}
	db, err := bbolt.Open(writeBBolt(t, keys), 0o600, &bbolt.Options{ReadOnly: true})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, db.Close()) })

	// The range spans both key prefixes.
	var want command.QueryResult
	for i := 48; i < 55; i++ {
		want.Entries = append(want.Entries, command.Entry{Key: keys.Name(i), Value: keys.AppendValue(nil, uint64(i))})
	}
	got, err := appendRange(nil, db, command.RangeEntries{First: command.Including(keys.Name(48)), Max: 7})
	require.NoError(t, err)
	require.Equal(t, wire.AppendQueryResult(nil, wire.OpRangeEntries, want), got)
}
