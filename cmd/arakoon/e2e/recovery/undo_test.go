//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Each mistake is followed by a write to another prefix, which the undo must keep.
func TestMistakesAreFoundInTheArchiveAndUndoneInTheRunningCluster(t *testing.T) {
	t.Parallel()
	destination := filepath.Join(harness.Dir(t), "archive")
	require.NoError(t, os.Mkdir(destination, 0o700))
	// This program has the user function "finish".
	binary := harness.Build(t, harness.Program{Package: "./cmd/arakoon/e2e/internal/watchnode"})
	c := newCluster(t, localcluster.Options{TLS: true, Binary: binary, Settings: []localcluster.Setting{setting("backup_destination", destination)}})
	c.bootstrap()
	c.addUsers()
	c.MustRun("role", "grant", "alice", "write", "app/")
	c.fill("app/s/", 500)
	c.WaitFor("the first full backup", func(context.Context) error {
		if out, status := c.Run("backup", "export", "plain"); status != 0 {
			return errors.New(out)
		}
		return nil
	})
	c.set("app/after the backup", "1")
	for i := range 30 {
		c.put(numbered("app/", i), "1")
	}

	alice := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt")
	c.MustRun("delete-prefix", "app/", "--tls-cert", alice)
	c.undo(`alice +delete-prefix app/ +deleted +501 keys`, "app/", "--prefix")

	c.Call("a sequence", func(ctx context.Context, cl *client.Client) error {
		wrong := []byte("wrong")
		return cl.Apply(ctx, client.NewSequence().Set("app/s/000001", wrong).Set("app/unwanted", wrong).DeletePrefix("app/after"))
	})
	c.undo(`admin +sequence +created +app/unwanted`, "app/", "--prefix")

	c.Call("a user function", func(ctx context.Context, cl *client.Client) error {
		_, err := cl.UserFunction(ctx, "finish", client.Some([]byte("app/ 000007")))
		return err
	})
	c.undo(`admin +user-function finish +deleted +app/s/000007`, "app/", "--prefix")

	// The undo of one key must keep the later change to a longer key.
	c.MustRun("set", "app/s/00001", "unwanted")
	c.set("app/s/000010", "wanted")
	c.undo(`admin +set +created +app/s/00001`, "app/s/00001")

	c.CallEtcd("a prefix delete", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("app/"), RangeEnd: []byte("app0")})
		return err
	})
	c.undo(`admin +delete-range +deleted +30 keys`, "app/", "--prefix", "--etcd")

	c.MoveMaster(c.namesExcept(c.Master())[0])
	c.CallEtcd("a transaction and a compaction", func(ctx context.Context, cl harness.EtcdClient) error {
		put := func(key string) *pb.RequestOp {
			return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Value: []byte("wrong")}}}
		}
		remove := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("app/000002")}}}
		// The comparison keeps a retry from repeating the mistake.
		absent := &pb.Compare{Key: []byte("app/unwanted"), Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{}}
		response, err := cl.Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{absent}, Success: []*pb.RequestOp{put("app/000001"), remove, put("app/unwanted")}})
		if err == nil {
			_, err = cl.Compact(ctx, &pb.CompactionRequest{Revision: response.Header.Revision})
		}
		return err
	})
	c.undo(`admin +transaction +created +app/unwanted`, "app/", "--prefix", "--etcd")
	c.requireHealed()
}

// undo waits until "backup changes" lists a line that matches pattern. It then runs the export command
// that the output suggests, loads the dump, and checks that the expected data is back.
func (c *cluster) undo(pattern string, selection ...string) {
	c.t.Helper()
	require.NotEmpty(c.t, harness.Differences(c.want.plain, c.ReadPlain(""))+harness.Differences(c.want.etcd, c.ReadEtcd()), "the mistake has changed nothing")
	c.set(fmt.Sprint("later/", len(c.want.plain)), "1")
	c.put(fmt.Sprint("later/", len(c.want.etcd)), "1")
	var out string
	c.WaitFor("backup changes to list "+pattern, func(context.Context) error {
		out = c.MustRun(append([]string{"backup", "changes"}, selection...)...)
		if !regexp.MustCompile(pattern).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	lines := strings.Split(strings.TrimSpace(out), "\n")
	dump := filepath.Join(c.t.TempDir(), "undo.dump")
	export := strings.Fields(strings.Replace(lines[len(lines)-1], "undo.dump", dump, 1))
	c.MustRun(export[1:]...)
	c.MustRun("load", "--prune", "--yes", dump)
	c.requireData()
}
