package realnet

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/machine"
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

// storeFailing: a node that was never part of the cluster has no state to show, and one
// whose file is damaged not all of it.
func storeFailing(s *Server, st *replica.Status) string {
	if st.Role == core.RoleBlank {
		return "the cluster has not been founded, or this node has not heard of it: " + st.Waiting
	}
	if st.Rebuilding {
		return "the state is being rebuilt from a snapshot"
	}
	if s.loop.figures.Load().Store.FailedReads > 0 {
		return "the store is damaged"
	}
	return ""
}

// digestFailing: the node found its state to differ from the others', or nobody
// can tell who is right.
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

// versionFailing: the others have gone on to a version that this build doesn't speak.
func versionFailing(s *Server, _ *replica.Status) string {
	for _, p := range s.peers.all() {
		if p.expected.Load() && !p.connected() {
			if why := p.outdated.Load(); why != nil {
				return *why
			}
		}
	}
	return ""
}

func lagFailing(s *Server, st *replica.Status) string {
	n := lag(st)
	if n > maxReadyLag {
		return fmt.Sprintf("%d instances behind, more than %d", n, maxReadyLag)
	}
	if st.Master != "" && s.loop.behind.Load() {
		return fmt.Sprintf("it catches up, and lacks %d instances", n)
	}
	return ""
}

// votes counts the cluster's votes as this node knows them now.
func (s *Server) votes(st *replica.Status) votes {
	return countVotes(st, s.reaches)
}

// reaches reports whether messages can be sent to a node.
func (s *Server) reaches(name string) bool {
	p := s.peers.named(name)
	return p != nil && p.connected()
}

// voteFailing: a node that should vote and doesn't is of no use to the next majority, however well it
// follows. An operator who replaces nodes one after the other must wait here.
func voteFailing(s *Server, st *replica.Status) string {
	if why := s.leftOut(st); why != "" {
		return why
	}
	if st.Role == core.RoleBlank && !s.cfg.node(st.Name).Learner {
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
		why += ". Next: " + voteReturns(replica.VoterStatus{Name: st.Name, Vote: st.Vote})
	}
	return why
}

// leftOut says why the cluster doesn't take this node for what its file calls it; "" if it does. A
// refusal counts only without a master: the peer that refuses may be the one that is behind.
func (s *Server) leftOut(st *replica.Status) string {
	for _, p := range s.peers.all() {
		if r := p.lastRefusal(); r != nil && st.Master == "" && !r.passes() {
			return r.Error()
		}
	}
	if s.cfg.node(st.Name).Learner {
		return ""
	}
	return whyNoVoter(st)
}

// readFailing: a consistent read sent here is served, or sent to the master. A
// read-only node serves it from what it has. A learner serves stale reads only.
func readFailing(s *Server, st *replica.Status) string {
	if st.Role == core.RoleLearner || s.cfg.ReadOnly || st.Master != "" || resumes(st) || s.reads().Leased(s.clock) {
		return ""
	}
	return "there is no master"
}

// refusedLately is how long a node isn't ready after it had no place for a client.
const refusedLately = 10 * time.Second

// clientsFailing: clients that connect are refused. A port whose places are all taken is
// well as long as idle connections make way.
func clientsFailing(s *Server, _ *replica.Status) string {
	if !s.service.places.refusedWithin(refusedLately) {
		return ""
	}
	p := s.service.places.page()
	return fmt.Sprintf("clients are refused: %d connections have requests under way, %d of them from %s", p.Open, p.MostOpen, p.Most)
}

// verdict is what became of a check.
type verdict struct {
	name, failing string
}

// ready runs the checks of a level, without the excluded ones; ok if none fails.
func (s *Server) ready(local bool, exclude []string) (all []verdict, ok bool) {
	st := s.status()
	ok = true
	for _, c := range checks {
		if local && !c.local || slices.Contains(exclude, c.name) {
			continue
		}
		v := verdict{c.name, c.failing(s, &st)}
		ok = ok && v.failing == ""
		all = append(all, v)
	}
	return all, ok
}

// livez says whether the loop turns, and nothing else: a node without a master
// is alive.
func (a *admin) livez(w http.ResponseWriter, _ *http.Request) {
	idle := machine.BootClock().Sub(core.Instant(a.s.loop.turns.Load()))
	if idle > liveWithin {
		http.Error(w, fmt.Sprintf("the loop has not turned for %v", idle), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// readyz says whether this node can serve: ?level=local asks for reads of its own
// state only, ?exclude=NAME leaves a check out, ?verbose lists them.
func (a *admin) readyz(w http.ResponseWriter, r *http.Request) {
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
	all, ok := a.s.ready(level == "local", q["exclude"])
	var b strings.Builder
	for _, v := range all {
		switch {
		case v.failing != "":
			fmt.Fprintf(&b, "[-]%s failed: %s\n", v.name, v.failing)
		case q.Has("verbose"):
			fmt.Fprintf(&b, "[+]%s ok\n", v.name)
		}
	}
	if !ok {
		http.Error(w, b.String()+"not ready", http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, b.String()+"ok")
}
