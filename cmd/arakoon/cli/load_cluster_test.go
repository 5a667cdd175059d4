package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/transfercmd"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// loadRig is a cluster with the etcd key space, and an App that runs in the test's process.
type loadRig struct {
	*machines
	app    *term.App
	client *client.Client
}

func newLoadRig(t *testing.T, nodes ...int) *loadRig {
	t.Parallel()
	m := newMachines(t)
	m.bootstrap(fileOf("", nodes...), nodes...)
	return connectLoadRig(t, m)
}

func connectLoadRig(t *testing.T, m *machines) *loadRig {
	m.await("m10", "arakoon cluster features --enable revisions")
	a := &term.App{Stdout: io.Discard, Stderr: io.Discard,
		Flags: term.Flags{Config: m.configPath("m10"), Timeout: nettest.Timeout}}
	cfg, err := connect.ClientConfig(a)
	require.NoError(t, err)
	c, err := connect.NewClient(a, cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return &loadRig{m, a, c}
}

// writeDump writes a file with the given lines between a header and a trailer, and returns its text.
func (r *loadRig) writeDump(name, scope string, lines ...string) string {
	text := dump.Begin + "\n"
	if scope != "" {
		text += dump.ScopeBegin + scope + "\n"
	}
	text += strings.Join(append(lines, fmt.Sprintf("# end of dump, %d entries\n", len(lines))), "\n")
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, "m10", name), []byte(text), 0o600))
	return text
}

func etcdLine(key, value string) string { return fmt.Sprintf("etcd key %q %q 2 2 1 0", key, value) }

// manyLines returns the lines of 2,500 keys in each key space, which fill several batches.
func manyLines(prefix string) (lines []string) {
	for i := range 2500 {
		key := fmt.Sprintf("%s%04d", prefix, i)
		lines = append(lines, key+"\tv", etcdLine(key, "v"))
	}
	return lines
}

// loadWithPause loads text, and calls pause when about half of it has been written. If pause
// returns an error, the load is interrupted.
func (r *loadRig) loadWithPause(name, text string, pause func() error) error {
	passes := 0
	in := &transfercmd.LoadInput{Name: name, Open: func() (io.ReadCloser, error) {
		passes++
		if passes < 3 {
			return io.NopCloser(strings.NewReader(text)), nil
		}
		half := len(text) / 2
		return io.NopCloser(io.MultiReader(strings.NewReader(text[:half]), pauseReader(pause), strings.NewReader(text[half:]))), nil
	}}
	return transfercmd.Load(r.t.Context(), r.app, in, transfercmd.LoadFlags{})
}

type pauseReader func() error

func (p pauseReader) Read([]byte) (int, error) {
	if err := p(); err != nil {
		return 0, err
	}
	return 0, io.EOF
}

func (r *loadRig) etcdRange(prefix string) mvcc.Result {
	request := mvcc.Range{Span: mvcc.Span{Key: prefix, End: prefix + "\xff"}}
	result, err := bulk.Reader{Client: r.client, Timeout: nettest.Timeout}.Query(r.t.Context(), request)
	require.NoError(r.t, err)
	return result
}

// newSeededLoadRig returns a cluster of one node whose etcd key space has the given lease and keys. Unlike
// ordinary requests, it can give the lease an owner in a cluster without users.
func newSeededLoadRig(t *testing.T, lease mvcc.Lease, entries ...mvcc.Entry) *loadRig {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0), 0)
	d, err := osdisk.New(filepath.Join(m.dir, "m10"))
	require.NoError(t, err)
	store, err := kvstore.Open(kvstore.Options{Disk: d, Path: "seed.db"})
	require.NoError(t, err)
	require.NoError(t, store.Bind(core.Incarnation{1}))
	require.NoError(t, store.Populate(0, nil, func(to mvcc.Saver) error {
		err := errors.Join(to.Revision(100), to.Lease(lease))
		for _, e := range entries {
			err = errors.Join(err, to.Entry(e))
		}
		return err
	}))
	require.NoError(t, store.Close())
	m.ok("m10", "mkdir data; arakoon restore seed.db")
	m.startService("m10")
	return connectLoadRig(t, m)
}

func oldEntry(key string, lease int64) mvcc.Entry {
	return mvcc.Entry{Key: key, Value: []byte("old"), CreateRevision: 2, ModRevision: 2, Version: 1, Lease: lease}
}

func TestLoad_ChangesNothingInAClusterInUseWithoutConsent(t *testing.T) {
	r := newLoadRig(t, 0)
	r.writeDump("old.tsv", "", "v\told", etcdLine("a", "old"))
	r.writeDump("new.tsv", "", "v\tnew", etcdLine("a", "new"))
	r.ok("m10", "arakoon load old.tsv")
	for _, line := range []string{"arakoon backup create --store-file store.db", "arakoon backup list store.db"} {
		require.Contains(t, r.ok("m10", line), "the etcd key space and", line)
	}
	r.ok("m10", "arakoon backup create full.backup && arakoon load --yes new.tsv")
	for _, backup := range shortCases(1, "store.db", "full.backup") {
		out := r.exits(term.ExitUsage, "m10", "arakoon load "+backup)
		require.Contains(t, out, "1 keys of cluster ricky have a different value")
		require.Contains(t, out, "1 etcd keys of cluster ricky have a different value")
		require.Contains(t, out, "need arakoon restore")
		require.Equal(t, "new\n", r.ok("m10", "arakoon get v"))
		require.Equal(t, "new", string(r.etcdRange("a").Entries[0].Value))

		r.ok("m10", "arakoon load --yes "+backup)
		require.Equal(t, "old\n", r.ok("m10", "arakoon get v"))
		require.Equal(t, "old", string(r.etcdRange("a").Entries[0].Value))
		r.ok("m10", "arakoon load --yes new.tsv")
	}

	// A key beyond the limits is found before the first batch is written.
	r.writeDump("long.tsv", "", append(manyLines("k"), etcdLine(strings.Repeat("k", mvcc.MaxKeyBytes+1), ""))...)
	require.Contains(t, r.exits(term.ExitLimit, "m10", "cat long.tsv | arakoon load --yes"), "standard input:5002: key")
	r.exits(term.ExitNotFound, "m10", "arakoon get k0000")
}

func TestLoad_ThatWasInterruptedIsShownUntilItIsRepeatedOrDismissed(t *testing.T) {
	r := newLoadRig(t, 0)
	broken := errors.New("broken")
	for _, prefix := range []string{"a", "b"} {
		text := r.writeDump(prefix+".tsv", "", manyLines(prefix)...)
		require.ErrorIs(t, r.loadWithPause(prefix+".tsv", text, func() error { return broken }), broken)
	}
	require.NotEmpty(t, r.etcdRange("a").Entries, "etcd clients are not locked out")
	require.Equal(t, "2001\n", r.ok("m10", "arakoon list --range --keys-only --limit 0 -o plain | wc -l"), "the records are not keys")
	r.ok("m10", "arakoon node collapse --checkpoint-only arakoon_0")
	r.restart("m10")
	r.await("m10", "arakoon get colour")

	unfinished := regexp.MustCompile(`load (\w{16}) of (\w.tsv) by anonymous is running or was interrupted: started at 2\d+-`)
	require.Len(t, unfinished.FindAllString(r.awaitOutput("m10", "arakoon status", ""), -1), 2)
	require.Regexp(t, unfinished, r.ok("m10", "curl -sf http://192.168.1.10:4020/"))

	r.ok("m10", "arakoon load a.tsv")
	require.Len(t, r.etcdRange("a").Entries, 2500)
	left := unfinished.FindAllStringSubmatch(r.awaitOutput("m10", "arakoon status", ""), -1)
	require.Len(t, left, 1)
	require.Equal(t, "b.tsv", left[0][2])
	r.ok("m10", "arakoon load --dismiss "+left[0][1])
	require.NotRegexp(t, unfinished, r.awaitOutput("m10", "arakoon status", ""))
	r.exits(term.ExitNotFound, "m10", "arakoon load --dismiss "+left[0][1])
}

func TestLoad_ContinuesAfterAChangeOfMaster(t *testing.T) {
	r := newLoadRig(t, 0, 1, 2)
	r.awaitVotes()
	text := r.writeDump("k.tsv", "", manyLines("k")...)
	require.NoError(t, r.loadWithPause("k.tsv", text, func() error {
		master := strings.TrimSpace(r.ok("m10", "arakoon cluster master"))
		r.powerOff("m1" + strings.TrimPrefix(master, "arakoon_"))
		r.await("m10", "arakoon set colour blue")
		r.awaitOutput("m10", "arakoon status", " of k.tsv ") // the new master has the record
		return nil
	}))
	require.Len(t, r.etcdRange("k").Entries, 2500)
	require.Equal(t, "2500\n", r.ok("m10", "arakoon list k --keys-only --limit 0 -o plain | wc -l"))
	r.awaitStatusWithout("m10", "k.tsv")
}

func TestLoad_PrunesEtcdKeysButLeavesLeasesAlone(t *testing.T) {
	r := newSeededLoadRig(t, mvcc.Lease{ID: 7, TTL: 600, Owner: "bob"},
		oldEntry("p/attached", 7), oldEntry("p/lock", 7), oldEntry("p/same", 0), oldEntry("p/surplus", 0), oldEntry("p0", 0))
	r.writeDump("p.tsv", `etcd keys with prefix "p/"`,
		etcdLine("p/attached", "old"), etcdLine("p/deleted", "old"), `etcd key "p/expired" "" 2 2 1 8`, etcdLine("p/same", "old"))
	require.Contains(t, r.exits(term.ExitUsage, "m10", "arakoon load --prune p.tsv"), `lacks them, for example "p/surplus"`)
	out := r.ok("m10", "arakoon load --prune --yes -o json p.tsv")
	require.Contains(t, out, `"deleted":1,"etcd_keys":3,"kept_leased":1,"overwritten":1,"skipped_leased":1,"stored":3`)
	var got []string
	for _, e := range r.etcdRange("p").Entries {
		got = append(got, fmt.Sprintf("%s version %d lease %d", e.Key, e.Version, e.Lease))
	}
	require.Equal(t, []string{"p/attached version 2 lease 0", "p/deleted version 1 lease 0", "p/lock version 1 lease 7",
		"p/same version 1 lease 0", "p0 version 1 lease 0"}, got)

	// An operator can still revoke the lease.
	require.Regexp(t, `bob\s+1`, r.ok("m10", "arakoon user leases"))
	require.Contains(t, r.ok("m10", "arakoon user leases bob --revoke 2>&1"), "revoking 1 leases of bob, and deleting")
	require.NotContains(t, r.ok("m10", "arakoon user leases"), "bob")
	r.exits(term.ExitNotFound, "m10", "arakoon user leases bob --revoke")
}

func TestLoad_OfAnExportUndoesAMistake(t *testing.T) {
	r := newLoadRig(t, 0)
	r.writeDump("good.tsv", "", "p/a\t1", "p/b\t2", etcdLine("p/a", "1"), etcdLine("p/b", "2"))
	r.writeDump("mistake.tsv", "", "p/b\t0", "p/c\t0", etcdLine("p/b", "0"), etcdLine("p/c", "0"))
	r.ok("m10", "arakoon load good.tsv && arakoon backup create good.backup && arakoon load --yes mistake.tsv && arakoon delete p/a")
	for _, space := range []string{"", "--etcd"} {
		r.ok("m10", "arakoon backup export p/ --from good.backup "+space+" | arakoon load --prune --yes")
	}
	require.Equal(t, "p/a\t1\np/b\t2\n", r.ok("m10", "arakoon list p/ -o plain"))
	var got []string
	for _, e := range r.etcdRange("p/").Entries {
		got = append(got, e.Key, string(e.Value))
	}
	require.Equal(t, []string{"p/a", "1", "p/b", "2"}, got)
}

// The keys and new values of this load fit in one batch, but the values that they replace do not.
func TestLoad_ReplacesLargeEtcdValuesAndRepeatedKeys(t *testing.T) {
	r := newLoadRig(t, 0)
	large := bulk.Writer{Client: r.client, Timeout: nettest.Timeout, Etcd: true}
	lines := []string{etcdLine("k0", "first")}
	for i := range 3 {
		key := fmt.Sprint("k", i)
		require.NoError(t, large.Set(t.Context(), key, bytes.Repeat([]byte("x"), mvcc.MaxValueBytes)))
		lines = append(lines, etcdLine(key, "small"))
	}
	require.NoError(t, large.Flush(t.Context()))
	r.writeDump("small.tsv", "", lines...)
	r.ok("m10", "arakoon load --yes small.tsv")
	for _, e := range r.etcdRange("k").Entries {
		require.Equal(t, "small", string(e.Value), e.Key)
	}
}
