//go:build e2e

package etcd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// Patroni is given one mapped port, and must find the others in the member list.
func TestPatroniWorksThroughPortMapping(t *testing.T) {
	programs := installPatroni(t)
	binary, inside := harness.Isolate(t)
	if !inside {
		return
	}
	store := harness.NewEtcdCluster(t, harness.EtcdOptions{Binary: binary})
	var mapped []string
	for _, node := range store.Names() {
		url := "https://" + harness.Delay(t, 0)(store.EtcdAddress(node))
		mapped = append(mapped, url)
		require.NoError(t, store.Edit(func(text string) string {
			return harness.EditSection(text, node, func(section string) string {
				return strings.Replace(section, "\nip = 127.0.0.1\n", "\nip = 0.0.0.0\netcd_urls = "+url+"\n", 1)
			})
		}))
	}
	store.StartNodes(store.Names()...)
	store.WaitHealthy()
	require.NotContains(t, store.MustRun("status")+store.MustRun("member", "list")+store.MustRun("env"), "0.0.0.0")
	l := patroniSecurity.login(store)
	l.urls = mapped[:1]
	patroniSecurity.addArakoonUser(store, l)
	db := programs.bootstrap(t, l)

	before := db.primary.tenure()
	store.KillNodes(store.Names()[0])
	db.primary.waitForLoop(leaderLoop)
	db.replica.waitForLoop(followerLoop)
	db.checkReplication()
	require.Equal(t, before, db.primary.tenure())
	selected := db.primary.logged(selectedNode)
	require.NotEmpty(t, selected)
	for _, line := range selected {
		require.Contains(t, mapped, line[strings.LastIndex(line, " ")+1:])
	}
}
