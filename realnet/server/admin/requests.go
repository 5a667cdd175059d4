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
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// ClusterHeader is the HTTP header that must contain the cluster ID in every POST request to the
// admin port. It prevents cross-site requests, because a web page cannot set a custom header for
// another origin. It also ensures that a request intended for another cluster is rejected.
const ClusterHeader = "Arakoon-Cluster"

// NodeHeader is an optional HTTP header that names the node for which a request is intended. It
// matters when all admin ports are bound to 127.0.0.1, because the local node would otherwise
// respond to requests meant for other nodes.
const NodeHeader = "Arakoon-Node"

// ReasonHeader is the HTTP response header that contains the reason code of a rejected admin
// request, as formatted by core.Reason. Programs should check this header instead of the response
// body, whose wording may change.
const ReasonHeader = "Arakoon-Reason"

// ReasonDenied is the value of ReasonHeader if the caller is not authenticated or not authorized.
const ReasonDenied = "denied"

// requireNode rejects requests whose NodeHeader names a different node.
func (s *Server) requireNode(do http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name := r.Header.Get(NodeHeader); name != "" && name != s.cfg.Name {
			http.Error(w, "this is node "+s.cfg.Name, http.StatusMisdirectedRequest)
			return
		}
		do.ServeHTTP(w, r)
	})
}

// requireCluster rejects admin requests whose ClusterHeader does not name this cluster.
func (s *Server) requireCluster(do adminHandler) adminHandler {
	return func(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
		if r.Header.Get(ClusterHeader) != s.cfg.ClusterID {
			s.refuse(w, o, http.StatusForbidden, "the header "+ClusterHeader+" must name this cluster")
			return
		}
		do(w, r, o)
	}
}

// refuse records a failed admin request in the audit log and sends the error response.
func (s *Server) refuse(w http.ResponseWriter, o guard.AuditEntry, status int, why string) {
	o.Outcome = guard.Failed
	o.Reason = why
	s.cfg.Audit.Record(o)
	http.Error(w, why, status)
}

// handOver handles POST /handover, which transfers leadership from this node to the node named by
// the query parameter "to". Without that parameter, the most suitable node is chosen.
func (s *Server) handOver(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	to := r.URL.Query().Get("to")
	st := s.backend.Status()
	if to != "" && st.Members.Find(to) == nil && s.cfg.Nodes.Find(to) == nil {
		s.refuse(w, o, http.StatusBadRequest, "unknown node "+to)
		return
	}
	o.Object = "to " + cmp.Or(to, "any node")
	s.execute(w, r, o, func(done func(error)) { s.backend.HandOver(to, done) })
}

// bootstrap handles POST /bootstrap, which lets an empty node take part in bootstrapping a cluster.
func (s *Server) bootstrap(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	s.execute(w, r, o, s.backend.AllowBootstrap)
}

// serveAlone handles POST /serve-alone, which ends the wait of a recovered or restored node for the other voters.
func (s *Server) serveAlone(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	s.execute(w, r, o, s.backend.ServeAlone)
}

// locality handles POST /locality?datacentre=NAME&waived=BOOL. With waived=true, updates no longer
// need an acknowledgement from that datacentre. With waived=false, they need it again.
func (s *Server) locality(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	q := r.URL.Query()
	dc := q.Get("datacentre")
	waived, err := strconv.ParseBool(q.Get("waived"))
	if dc == "" || err != nil {
		s.refuse(w, o, http.StatusBadRequest, "datacentre must not be empty, and waived must be true or false")
		return
	}
	o.Object = fmt.Sprintf("%s waived=%v", dc, waived)
	s.execute(w, r, o, func(done func(error)) { s.backend.Waive(dc, waived, done) })
}

// RequestState is the JSON response to an admin request that has completed or is still in progress.
type RequestState struct {
	APIVersion int  `json:"api_version"`
	Done       bool `json:"ok"`
	// Waiting describes why the request has not completed yet. The client should repeat the request
	// until Done is true.
	Waiting string `json:"waiting,omitempty"`
}

// memberOpNames maps each membership operation to its value in the query parameter "verb".
var memberOpNames = map[core.MemberOp]string{core.MemberOpAdd: "add", core.MemberOpAddLearner: "add-learner", core.MemberOpPromote: "promote",
	core.MemberOpReplace: "replace", core.MemberOpRemove: "remove"}

// MemberRequestPath returns the URL path and query to which a membership request is posted.
func MemberRequestPath(o *core.MemberRequest) string {
	return "/members?" + url.Values{"verb": {memberOpNames[o.Op]}, "node": {o.Node.Name}, "old": {o.Old}, "datacentre": {o.Node.Datacentre},
		"witness": {strconv.FormatBool(o.Node.Witness)}, "address": {o.Node.Address}, "repeated": {strconv.FormatBool(o.Repeated)}}.Encode()
}

// fileValue matches the fields of a membership request. These fields are later written to
// configuration files, so they must be valid in that syntax.
var fileValue = regexp.MustCompile(`^[!-~]{0,255}$`)

// parseMemberRequest decodes a query that was encoded by MemberRequestPath.
func parseMemberRequest(q url.Values) (core.MemberRequest, error) {
	o := core.MemberRequest{Old: q.Get("old"), Repeated: q.Get("repeated") == "true",
		Node: core.Member{Name: q.Get("node"), Datacentre: q.Get("datacentre"), Witness: q.Get("witness") == "true", Address: q.Get("address")}}
	if !address.ValidNodeName(o.Node.Name) || !fileValue.MatchString(o.Old) || !fileValue.MatchString(o.Node.Datacentre) {
		return o, errors.New("node and datacentre names must be valid in a configuration file. Next: arakoon status")
	}
	if _, err := address.Parse(o.Node.Address); err != nil {
		return o, fmt.Errorf("%w. Next: correct the section of %s", err, o.Node.Name)
	}
	for op, name := range memberOpNames {
		if name == q.Get("verb") {
			o.Op = op
			return o, nil
		}
	}
	return o, errors.New("verb must be add, add-learner, promote, replace or remove")
}

// members handles POST /members. It responds immediately with the progress of the membership change
// instead of waiting for the change to complete.
func (s *Server) members(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	change, err := parseMemberRequest(r.URL.Query())
	if err != nil {
		s.refuse(w, o, http.StatusBadRequest, err.Error())
		return
	}
	o.Object = strings.Join(strings.Fields(memberOpNames[change.Op]+" "+change.Old+" "+change.Node.Name), " ")
	s.execute(w, r, o, func(done func(error)) { s.backend.ChangeMembers(change, done) })
}

func writeRequestState(w http.ResponseWriter, state RequestState) {
	state.APIVersion = APIVersion
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(state) // fails only if the client has disconnected
}

// execute submits an admin request to the node and writes the outcome to w. If the replica rejects
// the request, the response has status 409 and contains the reason. Clients repeat a long-running
// request until it completes, and the audit log records only its start and its end.
func (s *Server) execute(w http.ResponseWriter, r *http.Request, o guard.AuditEntry, give func(done func(error))) {
	err := s.backend.Await(r.Context(), give)
	switch {
	case err == nil:
		o.Outcome = guard.Done
		s.cfg.Audit.Record(o)
		writeRequestState(w, RequestState{Done: true})
	case errors.As(err, new(*replica.Pending)):
		o.Outcome = guard.InFlight
		if s.notePending(o) {
			s.cfg.Audit.Record(o)
		}
		writeRequestState(w, RequestState{Waiting: err.Error()})
	case errors.Is(err, host.ErrStopped):
		s.refuse(w, o, http.StatusServiceUnavailable, err.Error())
	case errors.Is(err, replica.ErrBusy):
		s.refuse(w, o, http.StatusServiceUnavailable, wire.MsgBusy)
	default:
		if refused, ok := errors.AsType[*replica.Refused](err); ok {
			w.Header().Set(ReasonHeader, refused.Reason.String())
		}
		s.refuse(w, o, http.StatusConflict, err.Error())
	}
}

// repeatWithin is the interval within which an identical admin request is considered a repetition
// of the previous one.
const repeatWithin = 5 * time.Second

// pendingRequest identifies an admin request that was reported to the client as still in progress.
type pendingRequest struct {
	user, object string
	askedAt      time.Time
}

// notePending records o as the latest admin request that is still in progress. It returns true if
// the request is new, and false if the client is repeating it to poll for completion. The client's
// own "repeated" flag is ignored, because a client could use it to bypass the audit log.
func (s *Server) notePending(o guard.AuditEntry) bool {
	last := s.lastPending.Swap(&pendingRequest{o.User, o.Object, time.Now()})
	return last == nil || last.user != o.User || last.object != o.Object || time.Since(last.askedAt) > repeatWithin
}
