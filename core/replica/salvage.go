package replica

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// salvager performs the reads with which a node that has a corrupt log recovers its own intact entries
// (see core.Salvage).
type salvager struct {
	activityBase
	pending core.Salvage // zero if there is no request
}

func (v *salvager) request(s core.Salvage) { v.pending = s }

func (v *salvager) start(core.Time) {
	s := v.pending
	if s.From == 0 || v.r.stopping.failure != nil {
		return
	}
	v.pending = core.Salvage{}
	read := v.r.log.NextRead(s.From, s.Through, v.r.log.StepBytes(applyBytes))
	v.startSideJob(JobRead, read.Run, func(now core.Time) {
		entries, _ := v.r.log.FinishRead(read) // the node asks its peers for an entry that cannot be read
		v.r.step(now, core.Salvaged{From: s.From, Entries: entries})
	})
}

// DescribeUndecided explains why the cluster is waiting for the instance u, and states the next
// step for the operator.
func DescribeUndecided(u *core.Undecided) string {
	command := fmt.Sprintf("arakoon cluster recover --skip %d", u.Instance)
	if len(u.MayHold) == 0 {
		return fmt.Sprintf("log damage has destroyed instance %d, which may have been chosen, and no node has a copy that can replace it. "+
			"Next: keep all data directories, stop the nodes and run %s, which shows what would be lost", u.Instance, command)
	}
	names := strings.Join(u.MayHold, ", ")
	return fmt.Sprintf("log damage has destroyed instance %d, which may have been chosen, on the nodes within reach. "+
		"Next: bring back %s, which may hold it, with this release of Arakoon. If that is impossible, stop the nodes and run %s, which shows what would be lost", u.Instance, names, command)
}

// describeRepair describes the state of a voter that has not yet repaired its log.
func (r *Replica) describeRepair() string {
	if len(r.node.Voters()) == 1 {
		return "the log is damaged, and this node is the only voter: it is checking which entries are lost. If it remains in this state, stop it and run arakoon cluster recover"
	}
	return "the log is damaged: the node is recovering the lost entries from the other nodes"
}
