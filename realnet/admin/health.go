package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// maxReadyLag is how many instances a node may lack and still call itself ready:
// as many as are under way, and as many again as a busy cluster makes in a moment.
const maxReadyLag core.Instance = 10_000

// check is one condition of /readyz.
type check struct {
	name  string
	local bool // counts for ?level=local too
	// failing says why the node isn't ready, "" if it is.
	failing func(s *Server, st *replica.Status) string
}

// checks are the conditions of /readyz. They rest on what the loop publishes: asking
// costs it nothing.
var checks = []check{
	{"local_store", true, storeFailing},
	{"digest", true, digestFailing},
	{"version", false, versionFailing},
	{"lag", true, lagFailing},
	{"vote", false, voteFailing},
	{"linearizable_read", false, readFailing},
	{"clients", true, clientsFailing},
	{"disk", false, diskFailing},
}

// storeFailing fails while the node has no complete state: it is blank, rebuilding, or its store is
// damaged.
func storeFailing(s *Server, st *replica.Status) string {
	if st.Role == core.RoleBlank {
		return "the cluster has not been founded, or this node has not heard of it: " + st.Waiting
	}
	if st.Rebuilding {
		return "the state is being rebuilt from a snapshot"
	}
	if s.backend.Vitals().Store.FailedReads > 0 {
		return "the store is damaged"
	}
	return ""
}

// digestFailing fails if the node's state differs from the others', or if no majority agrees on a
// digest.
func digestFailing(_ *Server, st *replica.Status) string {
	switch st.Verdict {
	case core.VerdictNone:
		return ""
	case core.VerdictDiverged:
		return "the state differs from the others'"
	case core.VerdictUnverified:
		return "the nodes' states differ, and no majority agrees"
	default:
		return "unknown verdict"
	}
}

// versionFailing fails if the cluster has moved to a version that this build doesn't speak.
func versionFailing(s *Server, _ *replica.Status) string {
	for _, p := range s.peers.Peers() {
		if why := p.Outdated(); why != "" && p.Expected() && !p.Connected() {
			return why
		}
	}
	return ""
}

func lagFailing(s *Server, st *replica.Status) string {
	n := lag(st)
	if n > maxReadyLag {
		return fmt.Sprintf("%d instances behind, more than %d", n, maxReadyLag)
	}
	if st.Master != "" && s.backend.Vitals().Behind {
		return fmt.Sprintf("it catches up, and lacks %d instances", n)
	}
	return ""
}

// votes counts the cluster's votes as this node knows them now.
func (s *Server) votes(st *replica.Status) votes {
	return countVotes(st, s.peers.Connected)
}

// voteFailing fails if the node should vote and doesn't: it adds nothing to the next majority, however
// well it follows. A rolling replacement of nodes must wait for this check.
func voteFailing(s *Server, st *replica.Status) string {
	if why := s.whyExcluded(st); why != "" {
		return why
	}
	if st.Role == core.RoleBlank && !s.cfg.Nodes.Find(st.Name).Learner {
		return "this node belongs to no cluster yet"
	}
	if !st.Vote.Lost() {
		return ""
	}
	why := "this voter has no vote (" + st.Vote.String() + ")"
	v := s.votes(st)
	if left := v.String(); left != "" {
		why += "; " + left
	}
	if v.Left >= v.Needed {
		why += ". Next: " + voteAdvice(replica.VoterStatus{Name: st.Name, Vote: st.Vote})
	}
	return why
}

// whyExcluded explains why peers refuse this node, or why it is no voter although its file says so; ""
// if neither applies. A refusal counts only while no master is known, because the refusing peer may be
// the one that is behind.
func (s *Server) whyExcluded(st *replica.Status) string {
	for _, p := range s.peers.Peers() {
		if r := p.LastRefusal(); r != nil && st.Master == "" && !r.Temporary() {
			return r.Error()
		}
	}
	if s.cfg.Nodes.Find(st.Name).Learner {
		return ""
	}
	return whyNoVoter(st)
}

// readFailing fails if a consistent read can be neither served nor redirected to a master. Read-only
// nodes and learners serve their own state, and always pass.
func readFailing(s *Server, st *replica.Status) string {
	if st.Role == core.RoleLearner || s.cfg.ReadOnly || st.Master != "" || native.AwaitsReelection(st) || s.backend.Leased() {
		return ""
	}
	return "there is no master"
}

// refusedLately is how long a node isn't ready after it had no slot for a client.
const refusedLately = 10 * time.Second

// clientsFailing fails if a client was refused lately. A full port passes as long as idle connections
// can be evicted.
func clientsFailing(s *Server, _ *replica.Status) string {
	if !s.clients.Slots().RefusedWithin(refusedLately) {
		return ""
	}
	p := s.clients.Slots().Stats()
	return fmt.Sprintf("clients are refused: %d connections have requests under way, %d of them from %s", p.Open, p.TopOriginOpen, p.TopOrigin)
}

// CheckResult is the outcome of one readiness check.
type CheckResult struct {
	Name    string
	Failing string // why the check fails; "": it passes
}

// ready runs the checks of a level, without the excluded ones; ok if none fails.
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

// livez says whether the loop turns, and nothing else: a node without a master
// is alive.
func (s *Server) livez(w http.ResponseWriter, _ *http.Request) {
	idle := s.backend.Vitals().SinceLastTurn
	if idle > s.cfg.LiveWithin {
		http.Error(w, fmt.Sprintf("the loop has not turned for %v", idle), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// readyz says whether this node can serve: ?level=local asks for reads of its own
// state only, ?exclude=NAME leaves a check out, ?verbose lists them.
func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	level := q.Get("level")
	if level != "" && level != "local" {
		http.Error(w, "level is local, or left out", http.StatusBadRequest)
		return
	}
	for _, name := range q["exclude"] {
		if !slices.ContainsFunc(checks, func(c check) bool { return c.name == name }) {
			http.Error(w, "there is no check "+name, http.StatusBadRequest)
			return
		}
	}
	all, ok := s.Ready(level == "local", q["exclude"])
	var b strings.Builder
	if err := s.mayLook(r); err != nil {
		all = nil
		if q.Has("verbose") { // a probe gets the verdict, and no reasons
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

// unreadyAfter is how long a job may hang before the node stops being ready.
const unreadyAfter = 3 * time.Second

// diskFailing fails if a job hangs or a file is lost. The node then can't vote, or will forget its
// promises when it stops, so the cluster tolerates one failure less.
func diskFailing(s *Server, _ *replica.Status) string {
	var all []string
	vitals := s.backend.Vitals()
	if lost := vitals.LostFile; lost != "" {
		all = append(all, lost)
	}
	for _, h := range vitals.Hanging {
		if h.Seconds >= unreadyAfter.Seconds() {
			all = append(all, h.String())
		}
	}
	return strings.Join(all, ", ")
}
