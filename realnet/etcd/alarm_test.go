package etcd

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// fillingDisk reports almost no free space once full is set.
type fillingDisk struct {
	disk.Disk
	full *atomic.Bool
}

func (d fillingDisk) Free() (uint64, error) {
	if d.full.Load() {
		return 1, nil
	}
	return d.Disk.Free()
}

func TestAlarm_EveryNodeListsTheAlarmsOfAllMembers(t *testing.T) {
	var full [3]atomic.Bool
	started := 0
	c := newCluster(t, 3, guard.Limits{}, func(cfg *server.Config) {
		d, err := osdisk.New(cfg.Home)
		require.NoError(t, err)
		cfg.Disk = fillingDisk{d, &full[started]}
		started++
	})
	master, follower := c.roles()
	full[follower].Store(true)
	writer := c.dial(master, "root")
	for i := range c.nodes {
		maintenance := pb.NewMaintenanceClient(c.dial(i, "root"))
		list := func(kind pb.AlarmType) []*pb.AlarmMember {
			response, err := maintenance.Alarm(c.ctx, &pb.AlarmRequest{Alarm: kind})
			require.NoError(t, err)
			return response.Alarms
		}
		var alarms []*pb.AlarmMember
		nettest.Eventually(t, "the alarm", func() bool {
			c.put(writer, "k", "v")
			alarms = list(pb.AlarmType_NONE)
			return len(alarms) == 1
		})
		require.Equal(t, c.listedID(c.nodes[follower].Name), alarms[0].MemberID)
		require.Equal(t, pb.AlarmType_NOSPACE, alarms[0].Alarm)
		require.Empty(t, list(pb.AlarmType_CORRUPT))
	}
}
