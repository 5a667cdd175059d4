package cluster

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// backUp simulates "arakoon backup create --store-file" on the node. The backup may stay open for up to a lease
// period before it is read, while the node goes on writing checkpoints.
func (n *Node) backUp(id choice.Identity) {
	w := n.W
	var source *replica.Replica
	open := func(r *replica.Replica, now core.Time, tag any) {
		source = r
		r.OpenBackup(now, replica.BackupRequest{Confirm: true}, tag)
	}
	truth := n.Truth
	visible := truth.Serving.Published
	w.SendAdmin(n, open, func(r *Request) {
		if r.Outcome != Success {
			return
		}
		hold := w.Durations.Fault[w.Choose(id, choice.DecideBackupHold, w.Durations.Fault.Odds())] / 4
		w.Push(Event{At: w.Now + hold, Kind: EvScript, Run: func() {
			if n.Up && n.Replica == source {
				n.readBackup(r, min(visible, n.Truth.SharedWith(truth)))
			}
		}})
	})
}

// readBackup reads and closes the backup that r has opened, which must include the instance visible.
func (n *Node) readBackup(r *Request, visible core.Instance) {
	backup := r.Applied.(*replica.Backup)
	defer backup.Close()
	var body bytes.Buffer
	header, err := kvstore.StreamBackup(backup, &body)
	if !n.mayHaveDiverged(r) {
		n.W.Checks.BackupRead(n, append(header, body.Bytes()...), visible, err)
	}
}
