//go:build e2e

package dropin

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
)

// memberDir returns the path of a file in the directory "member", or of that directory.
func (m *member) memberDir(names ...string) string {
	return filepath.Join(m.dir, "member", filepath.Join(names...))
}

// requirePlaceholder requires the files that scripts look for to find out whether a member has data.
func (m *member) requirePlaceholder() {
	m.t.Helper()
	require.DirExists(m.t, m.memberDir("wal"))
	text, err := os.ReadFile(m.memberDir("snap", "db"))
	require.NoError(m.t, err)
	require.Contains(m.t, string(text), "NO BACKUP")
}

func TestScriptsSeeThatAMemberHasDataAndCannotRestoreItsPlaceholder(t *testing.T) {
	m := newMembers(t, 1, "http", "http")[0]
	start(m)
	m.etcdctl("put", "key", "value")
	signalAndWait(syscall.SIGTERM, m)
	m.requirePlaceholder()
	entries, err := os.ReadDir(m.dir)
	require.NoError(t, err)
	require.Len(t, entries, 1)

	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		for _, args := range [][]string{{"status"}, {"restore", "--skip-hash-check", "--data-dir=restored"}} {
			args = append([]string{"snapshot"}, append(args, m.memberDir("snap", "db"))...)
			_, err := harness.Output(t.TempDir(), release.Etcdutl(t), args...)
			require.Error(t, err)
			require.Regexp(t, "invalid database|failed to open database", err.Error())
		}
	})

	out, err := harness.Output("", harness.Binary(t), "node", "inspect", "log", m.dir)
	require.NoError(t, err)
	require.Contains(t, out, ".tlog")

	file := filepath.Join(t.TempDir(), "cluster.ini")
	text := "[global]\ncluster = m0\ncluster_id = token\n[m0]\nip = 127.0.0.1\nclient_port = 1\nmessaging_port = 2\n" +
		"log_level = info\nhome = ../data\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	require.NoError(t, os.Symlink(m.dir, filepath.Join(filepath.Dir(file), "..", "data")))
	for _, args := range [][]string{{"server"}, {"cluster", "recover", "m0"}, {"restore", "backup"}} {
		_, err := harness.Output(filepath.Dir(file), harness.Binary(t), append(args, "--config", file)...)
		require.ErrorContains(t, err, "set home to that directory")
	}
}

func TestRemovingMemberEmptiesAConvertedNode(t *testing.T) {
	for _, separateWAL := range []bool{false, true} {
		t.Run(fmt.Sprint("wal-dir=", separateWAL), func(t *testing.T) {
			s := newSite(t, etcdcluster.Current, 1, "http")
			m := s.members[0]
			if separateWAL {
				m.set("WAL_DIR=" + m.dir + " log")
			}
			s.startEtcd()
			m.etcdctl("put", "key of etcd", "value")
			s.stop()
			s.convert()
			m.etcdctl("put", "key of Arakoon", "value")
			s.kill()

			require.NoError(t, os.RemoveAll(m.memberDir()))
			if separateWAL {
				m.requireRefusal("check that its disk is mounted")
				require.NoError(t, os.RemoveAll(m.dir+" log"))
			}
			start(m)
			require.Empty(t, m.etcdctl("get", "--prefix", "key"))
			m.etcdctl("put", "key", "new")
			s.kill()
			start(m)
			require.Equal(t, "key\nnew", m.etcdctl("get", "--prefix", "key"))
		})
	}
}

func TestARemovedMemberIsAddedAgainAfterItsMemberDirectoryWasRemoved(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	start(all...)
	all[0].etcdctl("put", "key", "value")
	m := all[2]
	id := all[0].idOf(m.name)
	m.process.Kill()
	all[0].etcdctl("member", "remove", id)
	require.NoError(t, os.RemoveAll(m.memberDir()))
	all[0].etcdctl("member", "add", m.name, "--peer-urls", m.peers)
	m.set("INITIAL_CLUSTER_STATE=existing")
	start(m)
	all[0].waitVoters(3)
	require.Equal(t, "key\nvalue", m.etcdctl("get", "key"))
}

func TestReplacingMemberRestores(t *testing.T) {
	s := stoppedSite(t, etcdcluster.Current, 1)
	m := s.members[0]
	s.convert()
	require.Contains(t, m.log(), "a copy of it is no backup")
	earlier := s.digests("member.etcd")[0]
	m.etcdctl("put", "key", "in the snapshot")
	restored := *m
	restored.dir = filepath.Join(t.TempDir(), "restored")
	s.restoreWith(s.saveSnapshot(), &restored)
	m.etcdctl("put", "key", "in the copy")
	s.stop()

	copied := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.Rename(m.memberDir(), copied))
	require.NoError(t, os.Rename(restored.memberDir(), m.memberDir()))
	s.convert()
	require.Equal(t, "key\nin the snapshot", m.etcdctl("get", "key"))
	kept, _ := filepath.Glob(filepath.Join(m.dir, "member.etcd.*"))
	require.Len(t, kept, 1)
	require.Equal(t, earlier, treeDigest(t, kept[0]))
	s.stop()

	// The copy is on another volume.
	require.NoError(t, os.RemoveAll(m.memberDir()))
	require.NoError(t, os.Symlink(copied, m.memberDir()))
	start(m)
	require.Equal(t, "key\nin the copy", m.etcdctl("get", "key"))
}

func TestConversionRefusesALinkToAnotherVolume(t *testing.T) {
	m := stoppedSite(t, etcdcluster.Current, 1).members[0]
	volume := filepath.Join(t.TempDir(), "member")
	require.NoError(t, os.Rename(m.memberDir(), volume))
	require.NoError(t, os.Symlink(volume, m.memberDir()))
	m.binary = harness.NamedEtcd(t, harness.Binary(t))
	m.requireRefusal("is a link to")
}

func TestConversionRefusesAMountPointBeforeItChangesAnything(t *testing.T) {
	m := stoppedSite(t, etcdcluster.Current, 1).members[0]
	if _, err := harness.Output("", "unshare", "--map-root-user", "--mount", "mount", "--bind", m.dir, m.dir); err != nil {
		harness.Skip(t, "this test needs to mount a directory in a user namespace: %v", err)
	}
	const wrapper = `#!/bin/sh
exec unshare --map-root-user --mount sh -c 'mount --bind "$VOLUME" "$VOLUME" && exec "$BINARY" etcd'
`
	m.binary = filepath.Join(t.TempDir(), "wrapper")
	require.NoError(t, os.WriteFile(m.binary, []byte(wrapper), 0o755))
	for _, volume := range []string{m.memberDir(), m.memberDir("snap"), m.memberDir("wal")} {
		m.env = append(m.env, "PATH="+os.Getenv("PATH"), "BINARY="+harness.Binary(t), "VOLUME="+volume)
		m.requireRefusal(volume + " is a mount point")
	}
}

// This is the state after a crash between the rename of etcd's directory and the creation of the placeholder.
func TestEtcdRefusesADirectoryInTheMiddleOfAConversion(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release etcdcluster.Release) {
		s := stoppedSite(t, release, 1)
		m := s.members[0]
		for _, name := range []string{"CONVERSION", "proxy"} {
			require.NoError(t, os.WriteFile(filepath.Join(m.dir, name), nil, 0o600))
		}
		require.NoError(t, os.Rename(m.memberDir(), m.memberDir()+".etcd"))
		before := s.digests("")
		launchAs(release.Etcd(t), m)
		m.requireFailure("proxy")
		require.Equal(t, before, s.digests(""))

		s.launchArakoon(m)
		s.requireWritable()
		m.waitReady()
		m.requirePlaceholder()
	})
}

func TestADirectoryOfThePreviousReleaseKeepsItsLayout(t *testing.T) {
	for _, walDir := range []string{"", filepath.Join(harness.Dir(t), "wal")} {
		m := newMembers(t, 1, "http", "http")[0]
		m.set("WAL_DIR=" + walDir)
		current := m.binary
		m.binary = harness.NamedEtcd(t, harness.BinaryAt(t, harness.PreviousRelease))
		start(m)
		m.etcdctl("put", "key", "value")
		m.binary = current
		for range 2 {
			m.process.Kill()
			start(m)
			require.Equal(t, "key\nvalue", m.etcdctl("get", "key"))
			require.FileExists(t, m.memberDir())
			require.NoError(t, os.Remove(m.memberDir())) // release 0.3.0 had no such file
		}
	}
}

func TestAHeldProtocolVersionGivesAConversionAndAnEmptyDirectoryThePreviousLayout(t *testing.T) {
	converted := stoppedSite(t, etcdcluster.Current, 1).members[0]
	empty := newMembers(t, 1, "http", "http")[0]
	converted.binary = empty.binary
	for _, m := range []*member{converted, empty} {
		m.env = append(m.env, fmt.Sprint("ARAKOON_OPTION_MAX_PROTOCOL_VERSION=", core.Version-1))
		start(m)
		require.FileExists(t, m.memberDir())
		require.FileExists(t, filepath.Join(m.dir, m.name+".db"))
	}
}
