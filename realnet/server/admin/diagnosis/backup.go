package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// maxBackupLag is the lag of the archive above which the status warns. It is twice the lag of a
// healthy archive, so that one slow request does not cause a warning.
const maxBackupLag = 10 * time.Second

func backupProblem(m *clusterinfo.Membership) []remedy.Message {
	b := cmp.Or(m.Health.Backup, &clusterinfo.BackupStatus{})
	return messages(b.Steps, b.Problem)
}

// backupTrouble reports an archive that lags or cannot restore the present, unless backupProblem has the cause.
func backupTrouble(name string, h *clusterinfo.Health) *finding {
	b := h.Backup
	if b == nil || b.Problem != "" {
		return nil
	}
	lag := time.Duration(b.LagSeconds * float64(time.Second))
	switch {
	case b.LastGap != nil && b.LastGap.Open:
		return &finding{Severity: Warning, Summary: "The backup archive has a gap, so nothing after " + backupPoint(b.LastGap.After) + " can be restored yet",
			Next: remedy.Do("wait for the full backup that %s is taking", name)}
	default:
		return when(lag > maxBackupLag, Warning, "The backup archive is "+Duration(lag)+" behind",
			remedy.Do("check the speed of the backup destination from %s", name))
	}
}

// partialBackup reports the nodes that would take no backups as master, although others would.
func partialBackup(c *Cluster) []finding {
	with := c.names(func(r *Report) bool { return r.Health() != nil && r.Health().Backup != nil })
	without := c.names(func(r *Report) bool { return r.Health() != nil && r.Health().Backup == nil && r.Voter && !r.Witness })
	if len(with) == 0 || len(without) == 0 {
		return nil
	}
	return []finding{{Severity: Warning, Nodes: without,
		Summary: "No backups are taken while " + listOr(without) + " is master, because backup_destination is set only on " + list(with),
		Next: advice.Option("use the same backup_destination on every node, and restart the nodes whose file you changed",
			"use the same ARAKOON_OPTION_BACKUP_DESTINATION on every member, and restart the members that you changed")}}
}

// A Fact is one line of a description.
type Fact struct{ Label, Text string }

// Backup describes the archive as the master reports it. It returns nil if no node that responded
// has a backup destination.
func (c *Cluster) Backup() []Fact {
	var facts []Fact
	for _, r := range c.Nodes {
		h := r.Health()
		switch {
		case h == nil || h.Backup == nil:
		case h.Backup.Active && r.Response.Serving:
			return backupFacts(h.Backup)
		default:
			facts = backupFacts(&clusterinfo.BackupStatus{})
		}
	}
	return facts
}

// backupFacts describes the archive, given the status that the master reported.
func backupFacts(b *clusterinfo.BackupStatus) []Fact {
	if !b.Active {
		return []Fact{{"backup", "no master reports on the archive (arakoon backup list reads it directly)"}}
	}
	state := b.State
	if b.Archived.Instance > 0 {
		state += fmt.Sprintf(", archived up to instance %d", b.Archived.Instance)
	}
	facts := []Fact{{"backup", fmt.Sprintf("%s, %.1f s behind", state, b.LagSeconds)}}
	if !b.Listed {
		return append(facts, Fact{"restorable", "unknown, because the master has not listed the archive yet"})
	}
	for _, r := range b.Restorable {
		facts = append(facts, Fact{"restorable", backupPoint(r.From) + " to " + backupPoint(r.To)})
	}
	if len(b.Restorable) == 0 {
		facts = append(facts, Fact{"restorable", "nothing, until a full backup is complete"})
	}
	if g := b.LastGap; g != nil {
		end := "until the next full backup"
		if !g.Open {
			end = "before " + backupPoint(g.Before)
		}
		facts = append(facts, Fact{"last gap", fmt.Sprintf("after %s, %s: %s", backupPoint(g.After), end, g.Reason)})
	}
	verified := "none"
	if v := b.LastVerified; !v.VerifiedAt.IsZero() {
		verified = fmt.Sprintf("%s, of the full backup at instance %d (%s)", backupTime(v.VerifiedAt), v.Instance, Bytes(uint64(v.Bytes)))
	}
	facts = append(facts, Fact{"last verification", verified})
	if p := b.Progress; p.Phase != "" {
		facts = append(facts, Fact{"full backup", fmt.Sprintf("%s, %d %%", p.Phase, p.Percent)})
	}
	return facts
}

// backupTime keeps the fraction of a second, so that both ends of a range are valid for --to-time.
func backupTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func backupPoint(p clusterinfo.BackupPoint) string {
	if p.Time.IsZero() {
		return fmt.Sprint("instance ", p.Instance)
	}
	return fmt.Sprintf("%s (instance %d)", backupTime(p.Time), p.Instance)
}
