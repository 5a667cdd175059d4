//go:build e2e

package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestEmptiedDestinationIsUsedOnlyAfterInit(t *testing.T) {
	t.Run("directory", func(t *testing.T) { testEmptiedDestination(t, harness.Dir(t)) })
	t.Run("S3", func(t *testing.T) { testEmptiedDestination(t, harness.StartS3(t).Destination("ricky")) })
}

func testEmptiedDestination(t *testing.T, destination string) {
	cluster, _ := harness.StartCluster(t, localcluster.Options{TLS: true, Settings: []localcluster.Setting{{Key: "backup_destination", Value: destination}}})
	arakoon := func(args ...string) (string, error) {
		return harness.Output(cluster.Dir(), harness.Binary(t), append(args, "--config", cluster.ConfigPath())...)
	}
	succeed := func(args ...string) string {
		out, err := arakoon(args...)
		require.NoError(t, err)
		return out
	}
	everyNode := func(holds func(*clusterinfo.BackupStatus) bool) {
		require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
			for _, name := range cluster.Names() {
				page, err := cluster.Brief(t.Context(), name)
				if err != nil || !holds(page.Backup) {
					return errors.Join(err, fmt.Errorf("%s reports %+v", name, page.Backup))
				}
			}
			return nil
		}))
	}
	restorable := func(b *clusterinfo.BackupStatus) bool {
		return b.Problem == "" && (!b.Active || len(b.Restorable) == 1 && !b.LastVerified.VerifiedAt.IsZero())
	}

	succeed("user", "add", "admin")
	succeed("tls", "issue", "guest")
	require.Contains(t, succeed("backup", "create"), "wrote and verified full/000001/")
	everyNode(restorable)
	require.Regexp(t, `(?m)^restorable: 2\S+ \(instance \d+\) to 2.*\nlast verification: 2`, harness.Status(t, cluster.ConfigPath()))
	for _, command := range []string{"init", "create"} {
		_, err := arakoon("backup", command, "--tls-cert", filepath.Join(filepath.Dir(cluster.Config().TLS.CA), "guest.crt"))
		require.ErrorContains(t, err, "lacks the role admin")
	}

	// The nodes are stopped, so that none of them writes while the objects are deleted.
	for _, name := range cluster.Names() {
		require.NoError(t, cluster.Stop(name))
	}
	b := harness.OpenBucket(t, destination)
	objects, err := b.List("")
	require.NoError(t, err)
	for _, o := range objects {
		require.NoError(t, b.Delete(o.Name))
	}
	_, err = harness.Up(t.Context(), cluster)
	require.NoError(t, err)
	everyNode(func(b *clusterinfo.BackupStatus) bool { return b.WrongMarker })
	require.Contains(t, harness.Status(t, cluster.ConfigPath()), "run arakoon backup init")
	_, err = arakoon("backup", "create")
	require.ErrorContains(t, err, "has no marker file")
	objects, err = b.List("")
	require.NoError(t, err)
	require.Empty(t, objects)

	succeed("backup", "init")
	everyNode(restorable)
	_, err = archive.ReadMarker(b)
	require.NoError(t, err)
	succeed("backup", "verify")
	for _, name := range cluster.Names() {
		log, err := os.ReadFile(cluster.LogPath(name))
		require.NoError(t, err)
		require.Contains(t, string(log), "the marker file of the backup destination is missing or different")
	}
}
