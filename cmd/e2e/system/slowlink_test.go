//go:build e2e && linux

package system

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// At 100 Mbit/s, an update of 16 MiB needs several lease periods to reach the followers. The master
// must keep its lease meanwhile.
func TestLargeUpdateOnSlowLinkCausesNoElection(t *testing.T) {
	const (
		updateBytes   = 16 << 20
		valueBytes    = 4 << 20
		bitsPerSecond = 100_000_000
		transferTime  = time.Second * updateBytes * 8 / bitsPerSecond
	)
	harness.RequireTools(t, "tc")
	addresses := []string{hostAddress(10), hostAddress(11), hostAddress(12)}
	m := newMachines(t, addresses...)
	binary := harness.Binary(t)
	cfg := client.Config{Cluster: "slow"}
	// The etcd port selects the short default lease period.
	text := "[global]\ncluster = n0, n1, n2\ncluster_id = slow\n"
	for i, address := range addresses {
		text += fmt.Sprintf("\n[n%d]\nip = %s\nclient_port = 4000\nmessaging_port = 4010\nadmin_port = 4020\netcd_port = 4030\nhome = %s\nlog_level = info\n",
			i, address, harness.Dir(t))
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: fmt.Sprint("n", i), Addresses: []string{address + ":4000"}})
	}
	configPath := filepath.Join(t.TempDir(), "arakoon.ini")
	writeFile(t, configPath, text)
	for i, node := range cfg.Nodes {
		m.limitRate(i, bitsPerSecond)
		startProcess(t, m.command(i, binary, "server", "--config", configPath, "--node", node.Name))
	}
	// settle waits until all nodes follow one master and have applied everything. It returns the
	// master and its ballot.
	settle := func() (master int, ballot string) {
		waitFor(t, startTimeout, func() error {
			var pages []admin.StatusPage
			master = -1
			for i := range addresses {
				page, err := m.status(t.Context(), i, "127.0.0.1:4020")
				if err != nil {
					return err
				}
				pages = append(pages, page)
				if page.Serving {
					master = i
				}
			}
			if master < 0 {
				return errors.New("no node is the master")
			}
			for _, page := range pages {
				// A node that lost the first election in a higher ballot rejects the master, which
				// then raises its ballot. That election has nothing to do with the link.
				if page.Master != pages[master].Name {
					return fmt.Errorf("%s does not follow %s", page.Name, pages[master].Name)
				}
				if page.Applied != pages[master].Last {
					return fmt.Errorf("%s has applied %d of %d instances", page.Name, page.Applied, pages[master].Last)
				}
			}
			require.Less(t, pages[master].LeaseLeftMS, transferTime.Milliseconds(), "the lease is too long for this test")
			ballot = pages[master].Ballot
			return nil
		})
		return master, ballot
	}
	master, ballot := settle()

	// The client runs on the master's machine, so that only the traffic between nodes is limited.
	cfg.Dial = m.dialer(master)
	c, err := client.New(cfg)
	require.NoError(t, err)
	defer c.Close()
	source := rand.NewChaCha8([32]byte{1})
	for round := range harness.Size(10, 2) {
		update := client.NewSequence()
		for i := range updateBytes / valueBytes {
			value := make([]byte, valueBytes)
			_, _ = source.Read(value) // It never fails.
			update.Set(fmt.Sprint("k", i), value)
		}
		ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
		start := time.Now()
		err := c.Apply(ctx, update)
		took := time.Since(start)
		cancel()
		require.NoError(t, err, "update %d, after %v", round+1, took)
		t.Logf("update %d took %s", round+1, harness.Format(took))
		require.Greater(t, took, transferTime, "the link is not limited")
		_, current := settle()
		require.Equal(t, ballot, current, "an election has changed the ballot")
	}
}

// status fetches the status page of the node on a machine.
func (m *machines) status(ctx context.Context, i int, address string) (page admin.StatusPage, err error) {
	web := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: m.dialer(i), DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/statusz", nil)
	if err != nil {
		return page, err
	}
	response, err := web.Do(request)
	if err != nil {
		return page, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&page)
	return page, err
}
