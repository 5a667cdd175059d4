package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// ClusterHeader must carry the cluster's id in every order to the admin port: a
// page in somebody's browser can't set it for another site, and an order meant
// for another cluster is refused.
const ClusterHeader = "Arakoon-Cluster"

// NodeHeader may name the node that a request is meant for. If every node listens on 127.0.0.1 of its
// own machine, the local node would otherwise answer in place of all others.
const NodeHeader = "Arakoon-Node"

// ReasonHeader carries the code of a refused order, as core.Reason prints it. Programs branch on
// it, and never on the body, whose wording may change.
const ReasonHeader = "Arakoon-Reason"

// ReasonDenied is in ReasonHeader if the caller lacks an identity or a role.
const ReasonDenied = "denied"

// requireNode refuses requests that name another node in NodeHeader.
func (s *Server) requireNode(do http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name := r.Header.Get(NodeHeader); name != "" && name != s.cfg.Name {
			http.Error(w, "this is node "+s.cfg.Name, http.StatusMisdirectedRequest)
			return
		}
		do.ServeHTTP(w, r)
	})
}

// requireCluster lets an order pass only if it is meant for this cluster.
func (s *Server) requireCluster(do orderHandler) orderHandler {
	return func(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
		if r.Header.Get(ClusterHeader) != s.cfg.ClusterID {
			s.refuse(w, o, http.StatusForbidden, "the header "+ClusterHeader+" must name this cluster")
			return
		}
		do(w, r, o)
	}
}

// refuse answers an order that has failed, and records it.
func (s *Server) refuse(w http.ResponseWriter, o guard.AuditEntry, status int, why string) {
	o.Outcome = guard.Failed
	o.Reason = why
	s.cfg.Audit.Record(o)
	http.Error(w, why, status)
}

// handOver lets this node, if it is master, hand over: ?to=NODE, or to the
// node that fits best.
func (s *Server) handOver(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	to := r.URL.Query().Get("to")
	st := s.backend.Status()
	if to != "" && st.Members.Find(to) == nil && s.cfg.Nodes.Find(to) == nil {
		s.refuse(w, o, http.StatusBadRequest, "there is no node "+to)
		return
	}
	o.Object = "to " + cmp.Or(to, "any node")
	s.order(w, r, o, func(done func(error)) { s.backend.HandOver(to, done) })
}

// locality waives a datacentre, or lets it count again: ?datacentre=D&waived=BOOL.
func (s *Server) locality(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	q := r.URL.Query()
	dc := q.Get("datacentre")
	waived, err := strconv.ParseBool(q.Get("waived"))
	if dc == "" || err != nil {
		s.refuse(w, o, http.StatusBadRequest, "datacentre must name one, waived must be true or false")
		return
	}
	o.Object = fmt.Sprintf("%s waived=%v", dc, waived)
	s.order(w, r, o, func(done func(error)) { s.backend.Waive(dc, waived, done) })
}

// OrderState is the answer to an order that wasn't refused.
type OrderState struct {
	APIVersion int    `json:"api_version"`
	Done       bool   `json:"ok"`
	Waiting    string `json:"waiting,omitempty"` // for what, if it isn't done: repeat the order
}

// verbs names the orders about members.
var verbs = map[core.MemberOp]string{core.MemberOpAdd: "add", core.MemberOpAddLearner: "add-learner", core.MemberOpPromote: "promote",
	core.MemberOpReplace: "replace", core.MemberOpRemove: "remove"}

// OrderPath is where an order about members is posted to.
func OrderPath(o *core.MemberRequest) string {
	return "/members?" + url.Values{"verb": {verbs[o.Op]}, "node": {o.Node.Name}, "old": {o.Old}, "datacentre": {o.Node.Datacentre},
		"witness": {strconv.FormatBool(o.Node.Witness)}, "address": {o.Node.Address}, "repeated": {strconv.FormatBool(o.Repeated)}}.Encode()
}

// What the log says of a member ends up in configuration files, so a file must be able to say it.
var (
	sectionName = regexp.MustCompile(`^[A-Za-z0-9_:-]{1,255}$`)
	fileValue   = regexp.MustCompile(`^[!-~]{0,255}$`)
)

// parseOrder is the reverse of OrderPath.
func parseOrder(q url.Values) (core.MemberRequest, error) {
	o := core.MemberRequest{Old: q.Get("old"), Repeated: q.Get("repeated") == "true",
		Node: core.Member{Name: q.Get("node"), Datacentre: q.Get("datacentre"), Witness: q.Get("witness") == "true", Address: q.Get("address")}}
	if !sectionName.MatchString(o.Node.Name) || o.Node.Name == "global" || !fileValue.MatchString(o.Old) || !fileValue.MatchString(o.Node.Datacentre) {
		return o, errors.New("nodes and datacentres are named as in a configuration file. Next: arakoon member ls")
	}
	if _, err := address.Parse(o.Node.Address); err != nil {
		return o, fmt.Errorf("%w. Next: correct the section of %s", err, o.Node.Name)
	}
	for verb, name := range verbs { // at most one fits
		if name == q.Get("verb") {
			o.Op = verb
			return o, nil
		}
	}
	return o, errors.New("verb must be add, add-learner, promote, replace or remove")
}

// members takes an order about members, and answers at once how far it is.
func (s *Server) members(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	change, err := parseOrder(r.URL.Query())
	if err != nil {
		s.refuse(w, o, http.StatusBadRequest, err.Error())
		return
	}
	o.Object = strings.Join(strings.Fields(verbs[change.Op]+" "+change.Old+" "+change.Node.Name), " ")
	s.order(w, r, o, func(done func(error)) { s.backend.ChangeMembers(change, done) })
}

func answerOrder(w http.ResponseWriter, state OrderState) {
	state.APIVersion = APIVersion
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(state) // an error means that nobody reads it
}

// order gives an order and tells how it ended: 409 with the reason if it was refused. An order that takes
// long is repeated until it ends, and has a line of the audit at its beginning and one at its end.
func (s *Server) order(w http.ResponseWriter, r *http.Request, o guard.AuditEntry, give func(done func(error))) {
	err := s.backend.Await(r.Context(), give)
	switch {
	case err == nil:
		o.Outcome = guard.Done
		s.cfg.Audit.Record(o)
		answerOrder(w, OrderState{Done: true})
	case errors.As(err, new(*replica.Pending)):
		o.Outcome = guard.InFlight
		if s.newlyUnderWay(o) {
			s.cfg.Audit.Record(o)
		}
		answerOrder(w, OrderState{Waiting: err.Error()})
	case errors.Is(err, native.ErrStopped):
		s.refuse(w, o, http.StatusServiceUnavailable, err.Error())
	case errors.Is(err, replica.ErrBusy):
		s.refuse(w, o, http.StatusServiceUnavailable, native.MsgBusy)
	default:
		if refused, ok := errors.AsType[*replica.Refused](err); ok {
			w.Header().Set(ReasonHeader, refused.Reason.String())
		}
		s.refuse(w, o, http.StatusConflict, err.Error())
	}
}

// repeatWithin is how soon after an order the same one counts as its repetition.
const repeatWithin = 5 * time.Second

// underWay is the order that was last answered as being under way.
type underWay struct {
	user, object string
	askedAt      time.Time
}

// newlyUnderWay reports whether o is no repetition. The caller's own word doesn't count for that, or it
// could give orders without a line.
func (s *Server) newlyUnderWay(o guard.AuditEntry) bool {
	last := s.underWay.Swap(&underWay{o.User, o.Object, time.Now()})
	return last == nil || last.user != o.User || last.object != o.Object || time.Since(last.askedAt) > repeatWithin
}
