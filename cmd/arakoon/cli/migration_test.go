package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// dayFile is the configuration file of the cluster that wrote the OCaml test data, with other addresses and homes, and a short lease.
func dayFile() string {
	file := "[global]\ncluster = arakoon_0, arakoon_1, arakoon_2\ncluster_id = datac\nmaster = arakoon_0\npreferred_master = true\n" +
		"tlog_max_entries = 50\nplugins = plugin_update_max\nlease_period = 1\ntlog_max_size = 1_048_576\n"
	for n, compression := range []string{"snappy", "bz2", "none"} {
		file += fmt.Sprintf("[arakoon_%d]\nip = 192.168.1.1%[1]d\nclient_port = 4000\nmessaging_port = 4010\nhome = ../m1%[1]d/data\n"+
			"log_dir = ../m1%[1]d/data\nlog_level = info\ntlog_compression = %s\n", n, compression)
	}
	return file
}

// day is a cluster that is maintained with the legacy command line, while a client writes day/0,
// day/1, ….
type day struct {
	*machines
	client   *client.Client
	imported content
	written  atomic.Int64 // keys that were acknowledged
}

// content is the summary of all keys that import and store check print.
type content struct {
	Keys   int64
	Digest string `json:"content_digest"`
}

func (d *day) contentBy(machine, line string) (c content) {
	d.t.Helper()
	out := d.ok(machine, line+" -o json")
	require.NoError(d.t, json.Unmarshal([]byte(out[strings.Index(out, "{"):]), &c), out)
	return c
}

// after returns the content after the given number of keys is written.
func (d *day) after(written int64) content {
	var sum tree.Digest
	_, err := fmt.Sscanf(d.imported.Digest, "%16x%16x", &sum.Hi, &sum.Lo)
	require.NoError(d.t, err)
	for n := range written {
		digest, _ := tree.EntryDigest(nil, fmt.Sprint("day/", n), fmt.Append(nil, n))
		sum = sum.Add(digest)
	}
	return content{d.imported.Keys + written, sum.String()}
}

// write writes until stop is called. It repeats only updates that were refused or got no response
// because there was no master.
func (d *day) write() (stop func() error) {
	more, cancel := context.WithCancel(d.t.Context())
	ended := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && more.Err() == nil; time.Sleep(20 * time.Millisecond) {
			n := d.written.Load()
			for err = client.ErrOutcomeUnknown; errors.Is(err, client.ErrOutcomeUnknown) && d.t.Context().Err() == nil; {
				err = d.client.Set(d.t.Context(), fmt.Sprint("day/", n), fmt.Append(nil, n))
			}
			if err == nil {
				d.written.Add(1)
			}
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

// goesOn waits until the given number of further keys is written, and every node has them.
func (d *day) goesOn(keys int64) {
	d.t.Helper()
	want := d.written.Load() + keys
	nettest.Eventually(d.t, "writes are acknowledged", func() bool { return d.written.Load() >= want })
	var index client.LogIndex
	for _, node := range []string{"", "arakoon_0", "arakoon_1", "arakoon_2"} { // first the master
		nettest.Eventually(d.t, "node "+node+" has caught up", func() bool {
			has, err := d.client.GetTxID(d.t.Context(), node)
			if node == "" {
				index = has
			}
			return err == nil && has >= index
		})
	}
}

func (d *day) awaitMaster(node string) {
	d.t.Helper()
	nettest.Eventually(d.t, node+" is master", func() bool {
		master, _ := d.client.Admin().AskMaster(d.t.Context(), node) // a failed request is repeated
		return master == node
	})
}

func (d *day) startNode(n int) {
	d.start(machineOf(n), fmt.Sprintf("arakoon --node arakoon_%d -config /etc/arakoon.ini -start", n))
}

func (d *day) stopNode(n int) {
	node := d.servers[machineOf(n)]
	delete(d.servers, machineOf(n))
	require.NoError(d.t, node.Process.Signal(syscall.SIGTERM))
	require.NoError(d.t, node.Wait())
}

func (d *day) logFiles(n int) []string {
	return d.glob(machineOf(n), "data/[0-9]*.tl*")
}

func newDay(t *testing.T) *day {
	d := &day{machines: newMachines(t)}
	config := client.Config{Cluster: "datac"}
	for n := range 3 {
		d.writeConfig(dayFile(), n)
		d.ok(machineOf(n), "mkdir data")
		config.Nodes = append(config.Nodes, client.Node{Name: fmt.Sprint("arakoon_", n), Addresses: []string{d.here.Replace(fmt.Sprintf("192.168.1.1%d:4000", n))}})
	}
	var err error
	d.client, err = client.New(config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.client.Close()) })
	return d
}

// The test imports the data of an OCaml cluster, and runs its maintenance commands under load. No
// acknowledged key is lost, either in the cluster or in a backup that is restored elsewhere.
func TestMigrationAndMaintenanceUnderLoad(t *testing.T) {
	t.Parallel()
	d := newDay(t)
	remote := func(action string, n int, more string) {
		port := strings.TrimPrefix(d.here.Replace(":4000"), ":")
		// A master refuses some actions, and any node can be the master for a while on a busy machine.
		d.await("m10", fmt.Sprintf("arakoon %s datac 192.168.1.1%d %s %s", action, n, port, more))
	}
	d.imported = d.contentBy("m10", fmt.Sprintf("arakoon cluster import --store %s/arakoon_0.db %[1]s --into /etc/arakoon.ini", ocamlFiles(t)+"/arakoon_0"))
	for n := range 3 {
		d.startNode(n)
	}
	require.Contains(t, d.awaitOutput("m10", "arakoon --get max -config /etc/arakoon.ini", ""), `"9861"`)
	stop := d.write()
	if !testing.Short() {
		d.goesOn(110)
		before := d.logFiles(1)
		// The other follower may have caught up from this one. A collapse keeps the entries that a peer has
		// fetched in the last few seconds.
		end := time.Now().Add(nettest.Timeout)
		for slices.Contains(d.logFiles(1), before[0]) {
			require.False(t, time.Now().After(end), "no collapse removes the oldest log file")
			remote("--collapse-remote", 1, "1")
			d.goesOn(5)
		}
	}
	d.goesOn(5)
	acknowledged := d.written.Load()
	d.goesOn(1)
	remote("--backup-db", 2, "../backup.db")
	remote("--optimize-db", 1, "")
	d.awaitMaster("arakoon_0")
	remote("--drop-master", 0, "")
	d.goesOn(1)
	for _, n := range shortCases(1, 0, 1, 2) {
		d.stopNode(n)
		d.startNode(n)
		d.goesOn(5)
	}
	d.awaitMaster("arakoon_0")
	require.NoError(t, stop())
	d.goesOn(0)
	for n := range 3 {
		d.stopNode(n)
		require.Equal(t, d.after(d.written.Load()), d.contentBy(machineOf(n), fmt.Sprintf("arakoon node inspect store --verify data/arakoon_%d.db", n)), "node %d", n)
	}

	d.boot(fileOf("", 3), 3)
	d.ok("m13", "arakoon load ../backup.db")
	d.stopNode(3)
	restored := d.contentBy("m13", "arakoon node inspect store --verify data/arakoon_3.db")
	require.GreaterOrEqual(t, restored.Keys, d.imported.Keys+acknowledged, "the backup has what was acknowledged before it")
	require.Equal(t, d.after(restored.Keys-d.imported.Keys), restored)
}
