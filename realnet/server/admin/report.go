package admin

import (
	"cmp"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// health returns the health summary that this node includes in membership responses. It reads only
// published state, because by default every Go client requests the membership once per second.
func (s *Server) health(st *replica.Status) *clusterinfo.Health {
	vitals := s.backend.Vitals()
	var steps remedy.Steps
	text := func(m remedy.Message) string { return steps.Add(m, s.cfg.EtcdFlags) }
	h := &clusterinfo.Health{Role: st.Role.String(), Vote: st.Vote.String(), VoteLost: st.Vote.Lost(),
		Applied: uint64(st.Applied), Lag: uint64(lag(st)), UpSeconds: int64(time.Since(s.started).Seconds()),
		Build: cmp.Or(s.cfg.Release, "unknown"), Version: st.Protocol.Version, MaxVersion: st.Protocol.MaxVersion,
		HeldVersion: st.Protocol.HeldVersion, LeasePeriodMS: s.cfg.LeasePeriod.Milliseconds(),
		DiskFree: st.DiskFree, DiskSize: vitals.DiskSize, DiskLow: st.DiskLow || st.DiskFull || st.Stuck, KeptHistory: st.KeptHistory,
		SizeExceeded: st.Size.Exceeded, StoppedByCall: st.Wait.Reason == replica.WaitStoppedByCall,
		LostFile: st.Repair.Lost(), Damaged: st.Repair.Damaged() || len(st.Log.Damage) > 0,
		Repair: text(advice.Repair(st)), RepairStuck: st.Repair.Stuck,
		Diverged: st.Verdict != core.VerdictNone, Behind: st.Rebuilding || lagFailing(s, st) != "",
		Dissenters: st.Protocol.Dissenters, UnverifiedCopy: st.Protocol.UnverifiedCopy,
		Hanging: s.hanging(&vitals), TooLarge: s.tooLarge(),
		Waiting:   text(s.waiting(st)),
		Undecided: undecidedInstance(st), Awaited: st.Protocol.Awaited, Waived: st.Protocol.Setting.Waived,
		Backup: s.backupHealth(&st.Archive), Incidents: incidentKinds(st), Conflicts: st.ConflictingPeers,
		Clock: text(advice.Clock(&st.Clock)), Loads: publicLoads(vitals.Loads, time.Now()),
		Problems: s.peerTrouble(&st.Protocol), Differences: st.Protocol.Differences, FailedChecks: s.failedChecks(st),
		History: historyOf(&st.Ancestry), Forming: st.Wait.Reason == replica.WaitForming,
		NoCopy:        st.Ancestry.Genesis != nil && max(st.Commit, st.Applied) < st.Ancestry.Genesis.Start,
		CopiedPercent: 100 * st.Install.Entries / max(1, st.Install.TotalEntries)}
	if st.Wait.Reason == replica.WaitVoters || h.Forming && st.Role == core.RoleMaster {
		h.AwaitedVoters = st.Wait.Names
		h.JoinsNeeded = st.Wait.Count
	}
	if st.Install.Failing() {
		h.Problems = append(h.Problems, text(remedy.Message{Problem: "attempts to fetch a snapshot keep failing",
			Next: remedy.Do("for the cause, run %s", remedy.Command("arakoon status %s", st.Name))}))
	}
	if vitals.Store.MVCC.Restoring {
		h.Problems = append(h.Problems, text(incompleteEtcd))
	}
	h.Steps = steps
	return h
}

// historyOf omits the checksum of the last value, because any client may request the result.
func historyOf(a *replica.Ancestry) *clusterinfo.History {
	if !a.Obsolete {
		return nil
	}
	h := &clusterinfo.History{Conflict: a.Conflict(), Yielded: a.Yielded, Provisional: a.Provisional, Ahead: a.Ahead,
		Branch: core.EncodeBranch(core.Branch{Commit: a.Branch.Commit, Lineage: a.Branch.Lineage})}
	if a.UpdatedAt != 0 {
		h.UpdatedAt = a.UpdatedAt.Time().UTC()
	}
	return h
}

// waiting returns the reason why the node cannot participate fully, if there is one.
func (s *Server) waiting(st *replica.Status) remedy.Message {
	if why := s.whyExcluded(st); why.Problem != "" {
		return why
	}
	return advice.Waiting(st)
}

// failedChecks returns only names, because the reasons may contain the addresses of clients.
func (s *Server) failedChecks(st *replica.Status) []string {
	names := []string{}
	for _, c := range checks {
		if c.failing(s, st) != "" {
			names = append(names, c.name)
		}
	}
	return names
}

// Report returns the node's report for the diagnosis, with the details about loads and backups that
// the client port omits.
func (p *StatusPage) Report() *clusterinfo.Membership {
	m := p.Membership
	m.Health = new(*m.Health)
	m.Health.Loads = p.Loads
	m.Health.Backup = p.Backup
	return &m
}

// hanging describes a job or an event loop iteration that is taking too long. It returns "" if
// there is none.
func (s *Server) hanging(vitals *Vitals) string {
	for _, h := range vitals.Hanging {
		if h.Seconds >= unreadyAfter.Seconds() {
			return h.String()
		}
	}
	if vitals.SinceLastIteration > s.cfg.LiveWithin {
		return fmt.Sprintf("the event loop has been stalled for %.1f s", vitals.SinceLastIteration.Seconds())
	}
	return ""
}

// undecidedInstance returns the instance that log damage keeps the cluster from deciding, or 0.
func undecidedInstance(st *replica.Status) uint64 {
	if st.Undecided == nil {
		return 0
	}
	return uint64(st.Undecided.Instance)
}
