package realnet

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// ClusterHeader must carry the cluster's id in every order to the admin port: a
// page in somebody's browser can't set it for another site, and an order meant
// for another cluster is refused.
const ClusterHeader = "Arakoon-Cluster"

// NodeHeader may name the node that a request to the admin port is meant for. Where all
// listen on 127.0.0.1 of their own machines, it is otherwise the nearest one that answers
// for each.
const NodeHeader = "Arakoon-Node"

// meant refuses what is meant for another node.
func (a *admin) meant(do http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name := r.Header.Get(NodeHeader); name != "" && name != a.s.cfg.Name {
			http.Error(w, "this is node "+a.s.cfg.Name, http.StatusMisdirectedRequest)
			return
		}
		do.ServeHTTP(w, r)
	})
}

// ordered lets an order pass only if it is meant for this cluster.
func (a *admin) ordered(do http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(ClusterHeader) != a.s.cfg.ClusterID {
			http.Error(w, "the header "+ClusterHeader+" must name this cluster", http.StatusForbidden)
			return
		}
		do(w, r)
	}
}

// handOver lets this node, if it is master, hand over: ?to=NODE, or to the
// node that fits best.
func (a *admin) handOver(w http.ResponseWriter, r *http.Request) {
	to := r.URL.Query().Get("to")
	st := a.s.status()
	if to != "" && st.Members.Find(to) == nil && !slices.ContainsFunc(a.s.cfg.Nodes, func(n Node) bool { return n.Name == to }) {
		http.Error(w, "there is no node "+to, http.StatusBadRequest)
		return
	}
	a.order(w, r, "hand over to "+to, func(done func(error)) {
		a.s.handOver(to, done)
	})
}

// locality waives a datacentre, or lets it count again: ?datacentre=D&waived=BOOL.
func (a *admin) locality(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	dc := q.Get("datacentre")
	waived, err := strconv.ParseBool(q.Get("waived"))
	if dc == "" || err != nil {
		http.Error(w, "datacentre must name one, waived must be true or false", http.StatusBadRequest)
		return
	}
	a.order(w, r, fmt.Sprintf("datacentre %s: waived %v", dc, waived), func(done func(error)) { a.s.waive(dc, waived, done) })
}

// OrderState is the answer to an order that wasn't refused.
type OrderState struct {
	APIVersion int    `json:"api_version"`
	Done       bool   `json:"ok"`
	Waiting    string `json:"waiting,omitempty"` // for what, if it isn't done: repeat the order
}

// verbs names the orders about members.
var verbs = map[core.Verb]string{core.VerbAdd: "add", core.VerbAddLearner: "add-learner", core.VerbPromote: "promote",
	core.VerbReplace: "replace", core.VerbRemove: "remove"}

// OrderPath is where an order about members is posted to.
func OrderPath(o *core.Order) string {
	return "/members?" + url.Values{"verb": {verbs[o.Verb]}, "node": {o.Node.Name}, "old": {o.Old}, "datacentre": {o.Node.Datacentre},
		"witness": {strconv.FormatBool(o.Node.Witness)}, "address": {o.Node.Address}, "repeated": {strconv.FormatBool(o.Repeated)}}.Encode()
}

// What the log says of a member ends up in configuration files, so a file must be able to say it.
var (
	sectionName = regexp.MustCompile(`^[A-Za-z0-9_:-]{1,255}$`)
	fileValue   = regexp.MustCompile(`^[!-~]{0,255}$`)
)

// parseOrder is the reverse of OrderPath.
func parseOrder(q url.Values) (core.Order, error) {
	o := core.Order{Old: q.Get("old"), Repeated: q.Get("repeated") == "true",
		Node: core.Member{Name: q.Get("node"), Datacentre: q.Get("datacentre"), Witness: q.Get("witness") == "true", Address: q.Get("address")}}
	if !sectionName.MatchString(o.Node.Name) || o.Node.Name == "global" || !fileValue.MatchString(o.Old) || !fileValue.MatchString(o.Node.Datacentre) {
		return o, errors.New("nodes and datacentres are named as in a configuration file. Next: arakoon member ls")
	}
	if _, err := address.Parse(o.Node.Address); err != nil {
		return o, fmt.Errorf("%w. Next: correct the section of %s", err, o.Node.Name)
	}
	for verb, name := range verbs { // at most one fits
		if name == q.Get("verb") {
			o.Verb = verb
			return o, nil
		}
	}
	return o, errors.New("verb must be add, add-learner, promote, replace or remove")
}

// members takes an order about members, and answers at once how far it is.
func (a *admin) members(w http.ResponseWriter, r *http.Request) {
	o, err := parseOrder(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a.order(w, r, "member "+verbs[o.Verb]+" "+o.Node.Name, func(done func(error)) { a.s.changeMembers(o, done) })
}

func answerOrder(w http.ResponseWriter, state OrderState) {
	state.APIVersion = APIVersion
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(state) // an error means that nobody reads it
}

// order gives an order and tells how it ended: 409 with the reason if it was
// refused. It is on the record in the node's own log.
func (a *admin) order(w http.ResponseWriter, r *http.Request, what string, give func(done func(error))) {
	err := a.s.obey(r.Context(), give)
	switch {
	case err == nil:
		a.warn.warn("order of an operator carried out: "+cause(what), "from", r.RemoteAddr) // nodes and datacentres are few
		answerOrder(w, OrderState{Done: true})
	case errors.As(err, new(*replica.Pending)):
		a.warn.warn("order of an operator under way", "order", what, "from", r.RemoteAddr, "reason", err)
		answerOrder(w, OrderState{Waiting: err.Error()})
	case errors.Is(err, errStopped):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case errors.Is(err, replica.ErrBusy):
		http.Error(w, msgBusy, http.StatusServiceUnavailable)
	default:
		a.warn.warn("order of an operator refused", "order", what, "from", r.RemoteAddr, "reason", err)
		http.Error(w, err.Error(), http.StatusConflict)
	}
}
