package admin

import (
	"errors"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// listingWait is how long a key browser request waits for a concurrent one to finish.
const listingWait = time.Second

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
	case errors.Is(err, errCrossSite):
		deny(w, err)
	case err != nil:
		explainToken(w, &d, err)
	default:
		code := s.listKeys(&d, keylist.Request{User: user, Prefix: r.URL.Query().Get("prefix"), Start: r.URL.Query().Get("start")})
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
func (s *Server) listKeys(d *keysData, q keylist.Request) int {
	var err error
	d.Page, err = s.readKeys(q)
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

// readKeys reads a page of keys from the node's latest view. Only one page is read at a time.
func (s *Server) readKeys(q keylist.Request) (keylist.Page, error) {
	if s.cfg.Nodes.Find(s.cfg.Name).Witness {
		return keylist.Page{}, errors.New("a witness does not serve keys: use another node")
	}
	select {
	case s.listing <- struct{}{}:
		defer func() { <-s.listing }()
	case <-time.After(listingWait):
		return keylist.Page{}, errors.New("this node is busy with other key browser requests: try again")
	}
	view, _ := s.backend.LocalView()
	if view == nil {
		return keylist.Page{}, errors.New("this node has no state to read from at the moment: use another node")
	}
	defer view.Release()
	return keylist.Read(view, q)
}
