package etcd

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func TestSlowRequests_BothPortsNameTheClientAndTheKeysButNoValue(t *testing.T) {
	t.Parallel()
	log := &nettest.LogBuffer{}
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) {
		cfg.Log = slog.New(slog.NewTextHandler(log, nil))
		cfg.SlowRequest = time.Hour
		cfg.CostlyRequest = time.Nanosecond
	})
	value := bytes.Repeat([]byte("secret"), 20_000)
	kv := pb.NewKVClient(c.dial(0, "root"))
	require.NoError(t, c.root.Set(c.ctx, "n/1", value))
	c.put(c.dial(0, "root"), "e/1", string(value))
	everyKey := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
		RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("e/"), RangeEnd: []byte("e0"), PrevKv: true}}}
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("first")}}}
	for _, step := range []struct {
		line string
		send func() error
	}{
		{`operation=KV/Range keys="prefix e/" request_bytes=8 response_bytes=120`, func() error {
			_, err := kv.Range(c.ctx, &pb.RangeRequest{Key: []byte("e/"), RangeEnd: []byte("e0")})
			return err
		}},
		{`operation=KV/Txn keys="prefix e/"`, func() error {
			c.put(c.dial(0, "root"), "e/1", string(value))
			_, err := kv.Txn(c.ctx, &pb.TxnRequest{Success: []*pb.RequestOp{put, everyKey}})
			return err
		}},
		{`operation=MULTI_GET keys=n/1`, func() error {
			_, err := c.root.MultiGet(c.ctx, []string{"n/1"})
			return err
		}},
	} {
		nettest.Eventually(t, step.line, func() bool { // one line per second is logged
			require.NoError(t, step.send())
			return strings.Contains(log.String(), step.line)
		})
	}
	require.Regexp(t, `msg="costly request" .*user=root remote=127.0.0.1:\d+ operation=.* waiting=\S+s working=\S+s`, log.String())
	require.NotContains(t, log.String(), "secret")
}

func TestSizeLimit_RefusesOnlyUpdatesThatAddData(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{}, func(cfg *server.Config) { cfg.MaxDataBytes = 100_000 })
	_, follower := c.roles()
	conn := c.dial(follower, "root")
	kv, leases := pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	put := func(key string, length int) error {
		_, err := kv.Put(c.ctx, &pb.PutRequest{Key: []byte(key), Value: make([]byte, length)})
		return err
	}
	awaitAlarms := func(want int) {
		nettest.Eventually(t, fmt.Sprint(want, " alarms"), func() bool {
			response, err := pb.NewMaintenanceClient(conn).Alarm(c.ctx, &pb.AlarmRequest{Alarm: pb.AlarmType_NOSPACE})
			require.NoError(t, err)
			exceeded := 0
			for _, s := range c.servers {
				if s.Status().Size.Exceeded {
					exceeded++
				}
			}
			return len(response.Alarms) == want && exceeded == want
		})
	}
	for range 5 {
		require.NoError(t, put("etcd", 60_000), "history does not count")
	}
	require.NoError(t, put("leader", 10))
	require.NoError(t, c.root.Set(c.ctx, "native", make([]byte, 60_000)))
	awaitAlarms(3)

	_, metrics := nettest.HTTPGet(t, c.servers[follower].AdminAddr(), "/metrics")
	require.Regexp(t, `\narakoon_data_bytes 120\d{3}\n`, metrics)
	require.Contains(t, metrics, "\narakoon_max_data_bytes 100000\n")
	require.ErrorIs(t, put("new", 0), rpctypes.ErrGRPCNoSpace)
	require.ErrorIs(t, put("leader", 11), rpctypes.ErrGRPCNoSpace)
	require.ErrorIs(t, c.root.Set(c.ctx, "new", nil), client.ErrLimit)
	require.NoError(t, put("leader", 10))
	require.NoError(t, c.root.Set(c.ctx, "native", make([]byte, 59_000)))
	_, err := leases.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 60})
	require.NoError(t, err)
	_, err = pb.NewAuthClient(conn).UserAdd(c.ctx, &pb.AuthUserAddRequest{Name: "ann", Password: "password"})
	require.NoError(t, err)
	for path, want := range map[string]int{"/readyz": http.StatusOK, "/livez": http.StatusOK,
		"/health?exclude=NOSPACE": http.StatusOK, "/health": http.StatusServiceUnavailable} {
		response := httptest.NewRecorder()
		c.ports[follower].Probes().ServeHTTP(response, httptest.NewRequestWithContext(c.ctx, http.MethodGet, path, nil))
		require.Equal(t, want, response.Code, path)
	}

	_, err = kv.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: []byte("etcd")})
	require.NoError(t, err)
	awaitAlarms(0)
	require.NoError(t, put("new", 0))
}

func TestClients_DoNotShowTheNameOfAnUnknownMethod(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "guest")
	var operation string
	nettest.Eventually(t, "the calls outweigh their connection", func() bool {
		require.Error(t, conn.Invoke(c.ctx, "/x.\u009b2J/Erase", &pb.StatusRequest{}, &pb.StatusResponse{}))
		for _, load := range c.ports[0].cfg.Gate.Clients() {
			if load.User == "guest" {
				operation = load.Operation
			}
		}
		return operation != "connect"
	})
	require.Equal(t, unknownMethod, operation)
}

func TestSlowRequests_OmitTheHashingOfPasswords(t *testing.T) {
	t.Parallel()
	log := &nettest.LogBuffer{}
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) {
		cfg.Log = slog.New(slog.NewTextHandler(log, nil))
		cfg.SlowRequest = time.Hour
		cfg.CostlyRequest = time.Nanosecond
	})
	_, err := pb.NewAuthClient(c.dial(0, "root")).UserAdd(c.ctx, &pb.AuthUserAddRequest{Name: "ann", Password: "password"})
	require.NoError(t, err)
	nettest.Eventually(t, "the call is counted", func() bool {
		return c.ports[0].cfg.Gate.Clients()[0].Operation == "Auth/UserAdd"
	})
	require.NotContains(t, log.String(), "operation=Auth/UserAdd")
}
