//go:build e2e && linux

package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// shapeHTTPS limits the traffic of port 443 to 1 Mbit/s in each direction, with a queue of one second.
const shapeHTTPS = `
ip link set lo mtu 1500 gso_max_segs 1
tc qdisc add dev lo root handle 1: htb
for class in 1:1 1:2; do
	tc class add dev lo parent 1: classid $class htb rate 1mbit
	tc qdisc add dev lo parent $class bfifo limit 125000
done
tc filter add dev lo parent 1: protocol ip u32 match ip dport 443 0xffff flowid 1:1
tc filter add dev lo parent 1: protocol ip u32 match ip sport 443 0xffff flowid 1:2`

// The data crosses the link as log, as full backup, and for the verification.
func TestS3BehindASlowLinkAndAPrivateCA(t *testing.T) {
	values := 100
	if testing.Short() {
		values = 5
	}
	harness.RequireTools(t, "tc")
	harness.InstallS3(t) // needs the machine's network
	binary, inside := harness.Isolate(t)
	if !inside {
		return
	}
	ca, err := authority.Create(harness.Dir(t), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: "s3", Node: true, Hosts: []string{"127.0.0.1"}}))
	server := harness.StartS3(t, "-s3.port.https=443", "-s3.cert.file="+ca.CertPath("s3"), "-s3.key.file="+ca.KeyPath("s3"))
	location := "s3://" + harness.S3Bucket + "/ricky?endpoint=https://127.0.0.1"
	_, err = harness.Output("", "sh", "-ec", shapeHTTPS)
	require.NoError(t, err)

	_, err = harness.Output("", binary, "backup", "list", location)
	require.ErrorContains(t, err, "Next: set AWS_CA_BUNDLE")
	t.Setenv("AWS_CA_BUNDLE", ca.CAPath())
	c := startCluster(t, location, localcluster.Options{Binary: binary, Nodes: 1})
	c.Timeout = 12 * time.Minute
	for k := range values {
		value := make([]byte, 100_000)
		_, _ = rand.Read(value)
		c.Call("a write", func(ctx context.Context, cl *client.Client) error { return cl.Set(ctx, fmt.Sprint(k), value) })
	}
	start := time.Now()
	t.Log(c.MustRun("backup", "create"), time.Since(start))
	require.Greater(t, time.Since(start), time.Duration(values)*1600*time.Millisecond, "the link is not limited")
	require.Zero(t, c.Metric(c.Master(), "arakoon_backup_errors_total"))
	t.Log(c.MustRun("backup", "verify", server.Destination("ricky")))

	b := harness.OpenBucket(t, location)
	stalled := make(chan error, 1)
	go func() { stalled <- archive.Put(b, "stalled", make([]byte, 8_000_000)) }()
	require.Eventually(t, func() bool { return b.Transferred() > 500_000 }, harness.Timeout, harness.PollPause)
	require.NoError(t, server.Pause())
	require.ErrorContains(t, <-stalled, "has not responded")
	require.NoError(t, server.Resume())
}
