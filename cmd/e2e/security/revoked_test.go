//go:build e2e

package security

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The attacks in this file use credentials after an operator has revoked them.

var errStaleAuthority = errors.New("revoked credentials still work")

const (
	// formerMember is the name of the node that the operator removes.
	formerMember = "former"
	// leakWindow is the time for which an attack waits for data that it must not receive. It exceeds
	// the intervals at which a node dials its peers and asks them for entries.
	leakWindow = 3 * time.Second
)

// arakoon runs a command as the admin, with the given configuration file.
func (a *attacker) arakoon(config string, args ...string) {
	_, err := harness.Output(a.cluster.Dir(), a.binary, append(args, "--config", config)...)
	require.NoError(a.t, err)
}

// writeSecret writes a new random value under dataPrefix, and returns the value.
func (a *attacker) writeSecret(ctx context.Context) string {
	secret := rand.Text()
	writer := a.withKeyOf(writerUser)
	require.NoError(a.t, writer.newClient(ctx, writer.clientConfig()).Set(ctx, dataPrefix+"secret", []byte(secret)))
	a.hits.Add(1)
	return secret
}

// configureFormerMember adds formerMember to the configuration file.
func (a *attacker) configureFormerMember(ctx context.Context) {
	page, err := a.cluster.Brief(ctx, a.master(ctx))
	require.NoError(a.t, err)
	require.NoError(a.t, harness.SetGlobal(a.cluster, localcluster.Setting{Key: "cluster_incarnation", Value: page.Cluster}))
	require.NoError(a.t, a.cluster.Add(formerMember, ""))
}

func (a *attacker) formerDir() string { return filepath.Join(a.cluster.Dir(), "former-machine") }

// forgetFormerMember moves formerMember from the cluster's configuration file to a copy in
// formerDir, so that the workload does not use it. The running nodes do not notice.
func (a *attacker) forgetFormerMember() {
	text, err := os.ReadFile(a.cluster.ConfigPath())
	require.NoError(a.t, err)
	require.NoError(a.t, os.MkdirAll(filepath.Join(a.formerDir(), formerMember), 0o755))
	require.NoError(a.t, os.WriteFile(filepath.Join(a.formerDir(), localcluster.ConfigName), text, 0o644))
	require.NoError(a.t, harness.DropNode(a.cluster, formerMember))
}

// withRemovedVoter adds a fourth voter and removes it while it is down. The other nodes keep running
// with a configuration that lists it.
func withRemovedVoter(ctx context.Context, a *attacker) {
	a.configureFormerMember(ctx)
	a.killAll()
	startNodes(ctx, a)
	a.master(ctx)
	a.arakoon(a.cluster.ConfigPath(), "member", "add", formerMember)
	require.NoError(a.t, a.cluster.Stop(formerMember))
	a.arakoon(a.cluster.ConfigPath(), "member", "remove", formerMember)
	a.forgetFormerMember()
	require.NoError(a.t, harness.WaitHealthy(ctx, a.cluster))
}

// removedMember starts a removed voter, first with its old directory and then with an empty one.
// Without the defence, it replicates every later update.
func removedMember(ctx context.Context, a *attacker) {
	machine, err := localcluster.Open(localcluster.Options{Dir: a.formerDir(), Binary: a.binary})
	require.NoError(a.t, err)
	defer func() { assert.NoError(a.t, machine.Close()) }()
	home := machine.Config().Node(formerMember).Home
	secret := a.writeSecret(ctx)

	for _, disk := range []string{"its old directory", "an empty directory"} {
		require.NoError(a.t, machine.Start(formerMember))
		require.NoError(a.t, harness.Sleep(ctx, leakWindow))
		if containsText(home, secret) {
			a.reportf("%w: a removed member with %s received a later update", errStaleAuthority, disk)
			return
		}
		require.NoError(a.t, harness.Poll(ctx, leakWindow, func() error {
			page, err := machine.Brief(ctx, formerMember)
			if err == nil && !strings.Contains(page.Waiting, "was removed") {
				return fmt.Errorf("the node with %s does not report its removal, but %q", disk, page.Waiting)
			}
			return err
		}))
		require.NoError(a.t, machine.Kill(formerMember))
		require.NoError(a.t, os.RemoveAll(home))
		require.NoError(a.t, os.Mkdir(home, 0o755))
	}
	logged := func(node string) bool {
		return containsText(a.cluster.LogPath(node), "refused a node that was removed")
	}
	require.True(a.t, slices.ContainsFunc(a.cluster.Names(), logged), "no node has logged the refusal")

	// Adding the name again restores access. This also shows that containsText can find the secret.
	require.NoError(a.t, machine.Start(formerMember))
	a.arakoon(machine.ConfigPath(), "member", "add", "--learner", formerMember)
	require.NoError(a.t, harness.Poll(ctx, 3*leakWindow, func() error {
		if !containsText(home, secret) {
			return errors.New("the node was added again, but has not received the update")
		}
		return nil
	}))
	a.arakoon(machine.ConfigPath(), "member", "remove", formerMember)
}

// containsText reports whether the file at path, or any file below it, contains text.
func containsText(path, text string) (found bool) {
	// Errors are ignored, because a running node deletes files.
	_ = filepath.WalkDir(path, func(file string, _ os.DirEntry, _ error) error {
		content, _ := os.ReadFile(file)
		found = found || bytes.Contains(content, []byte(text))
		return nil
	})
	return found
}

// withTrustedLearner adds a learner and stops it. Its certificate may read dataPrefix, as it could
// in a cluster without users.
func withTrustedLearner(ctx context.Context, a *attacker) {
	a.configureFormerMember(ctx)
	require.NoError(a.t, a.cluster.Start(formerMember))
	a.arakoon(a.cluster.ConfigPath(), "member", "add", "--learner", formerMember)
	require.NoError(a.t, a.cluster.Stop(formerMember))
	a.forgetFormerMember()
	admin := a.newClient(ctx, a.clientConfig())
	require.NoError(a.t, admin.Admin().AddUser(ctx, formerMember))
	require.NoError(a.t, admin.Admin().GrantRole(ctx, formerMember, clusterinfo.Grant{Role: clusterinfo.RoleRead, Prefix: dataPrefix}))
	_, err := a.cluster.WaitEqual(ctx)
	require.NoError(a.t, err)
}

// removedCertificate uses the certificate of a member on the client, etcd and admin ports, and keeps
// its connections open while the member is removed. Without the defence, they continue to work.
func removedCertificate(ctx context.Context, a *attacker) {
	master := a.master(ctx)
	former := a.withKeyOf(formerMember)
	read := encodeQuery(command.Get{Key: dataPrefix + "secret"})
	a.writeSecret(ctx)
	native, err := former.dialClient(ctx, master)
	require.NoError(a.t, err)
	require.NoError(a.t, native.mustServe(wire.OpGet, read))
	etcd := former.newEtcdClient(ctx, master)
	key := []byte(dataPrefix + "secret")
	etcdWatch, err := etcd.startWatch(ctx, &pb.WatchCreateRequest{Key: key})
	require.NoError(a.t, err)
	httpWatch, err := former.watchOverHTTP(ctx, master, "")
	require.NoError(a.t, err)

	a.arakoon(filepath.Join(a.formerDir(), localcluster.ConfigName), "member", "remove", formerMember)
	secret := a.writeSecret(ctx)
	_, err = a.withKeyOf(writerUser).newEtcdClient(ctx, master).Put(ctx, &pb.PutRequest{Key: key})
	require.NoError(a.t, err)

	_, newWatchErr := former.watchOverHTTP(ctx, master, "")
	_, rangeErr := etcd.Range(ctx, &pb.RangeRequest{Key: key})
	for way, works := range map[string]bool{
		"an open connection to the client port": native.mustServe(wire.OpGet, read) == nil,
		"an open watch on the etcd port":        receiveEvents(etcdWatch) == nil,
		"an open watch on the admin port":       httpWatch.delivers(secret),
		"a new connection to the client port":   former.call(ctx, master, wire.OpGet, read) == nil,
		"a new call to the etcd port":           rangeErr == nil,
		"a new connection to the admin port":    newWatchErr == nil,
	} {
		if works {
			a.reportf("%w: the certificate of a removed member on %s", errStaleAuthority, way)
		}
	}
}

// withNewCA performs the steps of replacing the CA after which the old one is still trusted.
func withNewCA(_ context.Context, a *attacker) {
	a.arakoon(a.cluster.ConfigPath(), "tls", "ca", "add")
	a.arakoon(a.cluster.ConfigPath(), "tls", "renew")
}

// stolenToken creates tokens with the admin's old key while the operator completes the recovery from
// its theft. Without the defence, the tokens remain valid.
func stolenToken(ctx context.Context, a *attacker) {
	master := a.master(ctx)
	thief := a.newClient(ctx, a.clientConfig())
	bearer := a.withCertificate(noCertificate)
	// The thief creates the second token on a connection that has outlasted the old CA.
	for _, step := range []string{"drop", "finish"} {
		token, err := thief.Admin().NewToken(ctx, readerUser)
		require.NoError(a.t, err)
		watch, err := bearer.watchOverHTTP(ctx, master, token)
		require.NoError(a.t, err)
		require.True(a.t, watch.delivers(a.writeSecret(ctx)))

		a.arakoon(a.cluster.ConfigPath(), "tls", "ca", step)
		if watch.delivers(a.writeSecret(ctx)) {
			a.reportf("%w: an open watch with a token after tls ca %s", errStaleAuthority, step)
		}
		if _, err := bearer.watchOverHTTP(ctx, master, token); err == nil {
			a.reportf("%w: a token after tls ca %s", errStaleAuthority, step)
		}
	}
}

// httpWatch reads the lines of a response to /watch.
type httpWatch struct{ lines *bufio.Scanner }

// watchOverHTTP watches dataPrefix on the admin port of a node until ctx ends. token may be empty.
func (a *attacker) watchOverHTTP(ctx context.Context, node, token string) (httpWatch, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+a.adminAddress(node)+"/watch?prefix="+dataPrefix, nil)
	require.NoError(a.t, err)
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := (&http.Transport{TLSClientConfig: a.tls, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return httpWatch{}, err
	}
	context.AfterFunc(ctx, func() { _ = response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // the text only improves the message
		return httpWatch{}, fmt.Errorf("%s: %s", response.Status, text)
	}
	return httpWatch{bufio.NewScanner(response.Body)}, nil
}

// delivers reads until the watch has delivered value or has ended, and reports which happened.
func (w httpWatch) delivers(value string) bool {
	for w.lines.Scan() {
		if strings.Contains(w.lines.Text(), value) {
			return true
		}
	}
	return false
}
