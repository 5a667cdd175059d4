package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// maxReadyLag is the number of log entries by which a node may lag and still pass the readiness
// probe. It is large because even a healthy node lags briefly in a busy cluster.
const maxReadyLag core.Instance = 10_000

// A check is one of the conditions that /readyz evaluates.
type check struct {
	name string
	// local is true if the check is needed for local reads, and therefore also runs for
	// /readyz?level=local.
	local bool
	// failing returns the reason why the check fails, or "" if it passes.
	failing func(s *Server, st *replica.Status) string
}

// checks lists the conditions of /readyz. They read only state that the event loop has already
// published, so probes add no load to the loop.
var checks = []check{
	{"local_store", true, storeFailing},
	{"digest", true, digestFailing},
	{"version", false, versionFailing},
	{"lag", true, lagFailing},
	{"vote", false, voteFailing},
	{"linearizable_read", false, readFailing},
	{"forwarding", false, forwardingFailing},
	{"clients", true, clientsFailing},
	{"disk", false, diskFailing},
}

// storeFailing fails while the node lacks a complete state, because it has not joined a cluster, is
// being rebuilt from a snapshot, or has a corrupt store.
func storeFailing(s *Server, st *replica.Status) string {
	if st.Ancestry.Obsolete {
		return advice.Waiting(st).For(s.cfg.EtcdFlags)
	}
	if st.Role == core.RoleBlank {
		return "the cluster has not been bootstrapped, or this node has not joined it yet: " + advice.Waiting(st).For(s.cfg.EtcdFlags)
	}
	if st.Repair.Store.Damage != "" {
		return advice.Repair(st).For(s.cfg.EtcdFlags)
	}
	if st.Rebuilding {
		return "the state is being rebuilt from a snapshot"
	}
	return ""
}

// digestFailing fails if the node's state has diverged from that of the other nodes, or if the
// digests differ and no majority agrees on one.
func digestFailing(_ *Server, st *replica.Status) string {
	switch st.Verdict {
	case core.VerdictNone:
		return ""
	case core.VerdictDiverged:
		return "the state differs from that of the other nodes"
	case core.VerdictUnverified:
		return "the nodes' states differ, and no majority agrees"
	default:
		return "unknown verdict"
	}
}

// versionFailing fails if the cluster has moved to a protocol version that this binary does not
// support.
func versionFailing(s *Server, _ *replica.Status) string {
	for _, p := range s.peers.Peers() {
		if why := p.Outdated(); why != "" && p.Expected() && !p.Connected() {
			return why
		}
	}
	return ""
}

func lagFailing(s *Server, st *replica.Status) string {
	if st.WasRemoved {
		return "this node was removed from the cluster, so its data is no longer updated"
	}
	n := lag(st)
	if n > maxReadyLag {
		return fmt.Sprintf("%d instances behind, more than %d", n, maxReadyLag)
	}
	if st.Master != "" && st.Behind {
		return fmt.Sprintf("catching up, %d instances and %.1f s behind", n, st.Lag.Seconds())
	}
	return ""
}

// votes counts the voters that can currently vote, from this node's point of view.
func (s *Server) votes(st *replica.Status) votes {
	return countVotes(st, s.peers.Connected)
}

// voteFailing is the readiness check that fails if the node should vote but cannot. Such a node
// does not count towards a majority even if it has caught up. A rolling replacement must therefore
// wait for this check to pass before it moves to the next node.
func voteFailing(s *Server, st *replica.Status) string {
	if why := s.whyExcluded(st); why.Problem != "" {
		return why.For(s.cfg.EtcdFlags)
	}
	if st.Role == core.RoleBlank && !s.cfg.Nodes.Find(st.Name).Learner {
		return "this node has not joined a cluster yet"
	}
	if st.Starting {
		return "this voter has just started and waits for the other voters, for at most one lease period"
	}
	if !st.Vote.Lost() {
		return ""
	}
	why := "this voter has no vote (" + st.Vote.String() + ")"
	v := s.votes(st)
	if left := v.String(); left != "" {
		why += "; " + left
	}
	if v.Left >= v.Needed && st.Undecided == nil {
		why += ". Next: " + advice.LostVote(replica.VoterStatus{Name: st.Name, Vote: st.Vote}).For(s.cfg.EtcdFlags).Text
	}
	return why
}

// whyExcluded explains why this node is excluded from voting, or returns the zero value if it is not. Either
// the node was removed or is obsolete, a peer refuses its connections, or the node is configured as a voter but is
// not one in the cluster's membership. A refusal is reported only while no master is known, because
// the refusing peer may itself be out of date.
func (s *Server) whyExcluded(st *replica.Status) remedy.Message {
	if st.WasRemoved || st.Ancestry.Obsolete {
		return advice.Waiting(st)
	}
	for _, p := range s.peers.Peers() {
		if r := p.LastRefusal(); r != nil && st.Master == "" && !r.Temporary() {
			return r.Message()
		}
	}
	if s.cfg.Nodes.Find(st.Name).Learner {
		return remedy.Message{}
	}
	// etcd has no flag that marks a learner. A node that was added as one is ready before its promotion.
	m := st.Members.Find(st.Name)
	if s.cfg.EtcdFlags && m != nil && !m.WantsVote && !st.Ancestry.AwaitsReturn(st.Members, st.Name) {
		return remedy.Message{}
	}
	return advice.NotVoter(st)
}

// readFailing fails if a consistent read can be neither served nor redirected to a master.
// Read-only nodes and learners always pass, because they serve reads from their local state, except in a forming cluster.
func readFailing(s *Server, st *replica.Status) string {
	if st.Members.Forming() {
		return advice.Waiting(st).For(s.cfg.EtcdFlags)
	}
	if st.Role == core.RoleLearner || s.cfg.ReadOnly || st.Master != "" || native.AwaitsReelection(st) || s.backend.Leased() {
		return ""
	}
	if st.Undecided != nil {
		return "there is no master: " + advice.Undecided(st.Undecided).For(s.cfg.EtcdFlags)
	}
	return "there is no master"
}

// forwardingFailing fails if the updates that this node forwards do not reach the master.
func forwardingFailing(s *Server, st *replica.Status) string {
	if st.Wait.Reason == replica.WaitForwarding {
		return advice.Waiting(st).For(s.cfg.EtcdFlags)
	}
	return ""
}

// unreadyAfterRefusal is how long a node reports that it is not ready after refusing a client for
// lack of a connection slot.
const unreadyAfterRefusal = 10 * time.Second

// clientsFailing fails if a client connection was refused recently. A port at its connection limit
// still passes as long as it has idle connections to evict.
func clientsFailing(s *Server, _ *replica.Status) string {
	if !s.cfg.ClientSlots.RefusedWithin(unreadyAfterRefusal) {
		return ""
	}
	p := s.cfg.ClientSlots.Stats()
	return fmt.Sprintf("clients are refused: %d connections have requests in flight, %d of them from %s", p.Open, p.TopOriginOpen, p.TopOrigin)
}

// CheckNames returns the names of the readiness checks.
func CheckNames() (names []string) {
	for _, c := range checks {
		names = append(names, c.name)
	}
	return names
}

// CheckResult is the outcome of one readiness check.
type CheckResult struct {
	Name    string
	Failing string // reason for the failure, or "" if the check passed
}

// Ready runs the readiness checks, except those named in exclude, and reports whether they all
// passed. If local is true, it runs only the checks that are needed to serve local reads.
func (s *Server) Ready(local bool, exclude []string) (all []CheckResult, ok bool) {
	st := s.backend.Status()
	ok = true
	for _, c := range checks {
		if local && !c.local || slices.Contains(exclude, c.name) {
			continue
		}
		v := CheckResult{c.name, c.failing(s, &st)}
		ok = ok && v.Failing == ""
		all = append(all, v)
	}
	return all, ok
}

// Live implements backend.Admin.
func (s *Server) Live() error {
	if idle := s.backend.Vitals().SinceLastIteration; idle > s.cfg.LiveWithin {
		return fmt.Errorf("the event loop has been stalled for %v", idle)
	}
	return nil
}

// livez handles the liveness probe. It checks only that the event loop is running, so a node
// without a master is still live.
func (s *Server) livez(w http.ResponseWriter, _ *http.Request) {
	if err := s.Live(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// readyz handles the readiness probe. The query parameter level=local restricts it to the checks
// needed for local reads, exclude=NAME skips a check, and verbose also lists the checks that pass.
func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	level := q.Get("level")
	if level != "" && level != "local" {
		http.Error(w, "level must be local or omitted", http.StatusBadRequest)
		return
	}
	for _, name := range q["exclude"] {
		if !slices.ContainsFunc(checks, func(c check) bool { return c.name == name }) {
			http.Error(w, "unknown check "+name, http.StatusBadRequest)
			return
		}
	}
	all, ok := s.Ready(level == "local", q["exclude"])
	var b strings.Builder
	if err := s.authorizePages(r); err != nil {
		all = nil
		if q.Has("verbose") { // unauthorized callers get only the overall result
			fmt.Fprintf(&b, "the checks are not shown: %v\n", err)
		}
	}
	for _, v := range all {
		switch {
		case v.Failing != "":
			fmt.Fprintf(&b, "[-]%s failed: %s\n", v.Name, v.Failing)
		case q.Has("verbose"):
			fmt.Fprintf(&b, "[+]%s ok\n", v.Name)
		}
	}
	if !ok {
		http.Error(w, b.String()+"not ready", http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, b.String()+"ok")
}

// unreadyAfter is how long a job may hang before the node reports that it is not ready.
const unreadyAfter = 3 * time.Second

// diskFailing is the readiness check that fails if a background job hangs, the log is damaged or a
// data file was removed. A job usually hangs because of its disk, which may prevent the node from
// voting. A node with a damaged log may be unable to vote after a restart. In all of these cases, the
// cluster may tolerate one failure fewer than expected.
func diskFailing(s *Server, st *replica.Status) string {
	var all []string
	vitals := s.backend.Vitals()
	if st.Repair.Log.Damage != "" || st.Repair.Store.Lost {
		all = append(all, advice.Repair(st).For(s.cfg.EtcdFlags))
	}
	for _, h := range vitals.Hanging {
		if h.Seconds >= unreadyAfter.Seconds() {
			all = append(all, h.String())
		}
	}
	return strings.Join(all, ", ")
}
