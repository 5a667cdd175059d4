package admin

import (
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/site"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// keysData is the input of the key browser template.
type keysData struct {
	keylist.Page
	Name, ClusterID string
	Refusal         string // error shown instead of the keys, if not empty
	NeedsToken      bool   // whether to show instructions for obtaining a token
	HasUsers        bool
}

// keys serves the key browser, which shows keys and values from this node's local state. The caller
// needs the same permissions as on the client port.
func (s *Server) keys(w http.ResponseWriter, r *http.Request) {
	if s.backend.PolicyPending() {
		http.Error(w, native.MsgReplaying, http.StatusServiceUnavailable)
		return
	}
	d := keysData{Name: s.cfg.Name, ClusterID: s.cfg.ClusterID, HasUsers: !s.backend.Policy().Open()}
	switch user, err := s.authorizeRead(r); {
	case errors.Is(err, site.ErrCrossSite):
		deny(w, err)
	case err != nil:
		explainToken(w, &d, err)
	default:
		code := s.listKeys(r.Context(), connectionOf(r).RemoteAddr(), &d, keylist.Request{User: user, Prefix: r.URL.Query().Get("prefix"), Start: r.URL.Query().Get("start")})
		writePage(w, code, render("keys.html", &d))
	}
}

// explainToken shows an unauthenticated caller how to obtain a token. It makes the browser prompt
// for a token only if the cluster has users, because no token can exist otherwise.
func explainToken(w http.ResponseWriter, d *keysData, why error) {
	code := http.StatusForbidden
	if d.HasUsers {
		code = http.StatusUnauthorized
		askForToken(w)
	}
	d.NeedsToken = true
	d.Refusal = why.Error()
	writePage(w, code, render("keys.html", d))
}

// listKeys stores the requested page of keys, or an error message, in d. It returns the HTTP status
// code of the response.
func (s *Server) listKeys(ctx context.Context, remote net.Addr, d *keysData, q keylist.Request) int {
	var err error
	d.Page, err = s.readKeys(ctx, remote, q)
	if err == nil {
		return http.StatusOK
	}
	d.Prefix = q.Prefix
	d.Refusal = err.Error()
	if e, ok := errors.AsType[*command.Error](err); ok && e.Code == command.CodeDenied {
		d.Refusal = e.Message
		return http.StatusForbidden
	}
	return http.StatusServiceUnavailable
}

// readKeys reads a page of keys from the node's latest view. The read is charged to its client at
// the Gate, like a read on the client port.
func (s *Server) readKeys(ctx context.Context, remote net.Addr, q keylist.Request) (page keylist.Page, err error) {
	if s.cfg.Nodes.Find(s.cfg.Name).Witness {
		return page, errors.New("a witness does not serve keys: use another node")
	}
	account := s.cfg.Gate.Open(q.User, remote, func() bool { return s.backend.Policy().HasRole(q.User) })
	defer account.Close()
	claim, refused := account.Read(ctx, admission.AllowanceBytes, func(m *guard.Meter) {
		view, _ := s.backend.LocalView()
		if view == nil {
			err = errors.New("this node has no state to read from at the moment: use another node")
			return
		}
		defer view.Release()
		page, err = keylist.Read(meteredView{view, m}, q)
	})
	claim.Release() // the page contains only the beginning of each key and value
	if refused != nil {
		return keylist.Page{}, refused
	}
	return page, err
}

// meteredView is a keylist.View whose queries report to a Meter.
type meteredView struct {
	*kvstore.View
	meter *guard.Meter
}

// QueryWithin implements keylist.View.
func (v meteredView) QueryWithin(q command.Query, reserve func(bytes int) bool) command.QueryResult {
	return v.View.QueryWithin(q, func(bytes int) bool {
		memory, work := kvstore.CostOf(bytes)
		return reserve(bytes) && v.meter.Hold(memory) && v.meter.Work(work)
	})
}
