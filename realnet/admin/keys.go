package admin

import (
	"errors"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// listingWait is how long a page of keys waits for the one before it.
const listingWait = time.Second

// keysData is what the page of keys shows.
type keysData struct {
	keylist.Page
	Name, ClusterID string
	Refusal         string // why there are no keys to see; "": there are
	NeedsToken      bool   // the page says how to get one
	HasUsers        bool
}

// keys shows keys and values of this node's state to a caller that could read them at the client port.
func (s *Server) keys(w http.ResponseWriter, r *http.Request) {
	if s.backend.PolicyPending() {
		http.Error(w, native.MsgReplaying, http.StatusServiceUnavailable)
		return
	}
	d := keysData{Name: s.cfg.Name, ClusterID: s.cfg.ClusterID, HasUsers: !s.backend.Policy().Open()}
	switch user, err := s.mayRead(r); {
	case errors.Is(err, errForeignSite):
		deny(w, err)
	case err != nil:
		explainToken(w, &d, err)
	default:
		code := s.listKeys(&d, keylist.Request{User: user, Prefix: r.URL.Query().Get("prefix"), Start: r.URL.Query().Get("start")})
		writePage(w, code, render("keys.html", &d))
	}
}

// explainToken answers a caller without an identity. A browser asks for a token only where one can exist.
func explainToken(w http.ResponseWriter, d *keysData, why error) {
	code := http.StatusForbidden
	if d.HasUsers {
		code = http.StatusUnauthorized
		askForToken(w)
	}
	d.NeedsToken, d.Refusal = true, why.Error()
	writePage(w, code, render("keys.html", d))
}

// listKeys fills in the keys or the refusal, and returns the status of the answer.
func (s *Server) listKeys(d *keysData, q keylist.Request) int {
	var err error
	if d.Page, err = s.readKeys(q); err == nil {
		return http.StatusOK
	}
	d.Prefix, d.Refusal = q.Prefix, err.Error()
	if e, ok := errors.AsType[*command.Error](err); ok && e.Code == command.CodeDenied {
		d.Refusal = e.Message
		return http.StatusForbidden
	}
	return http.StatusServiceUnavailable
}

// readKeys reads a page from the node's newest view, for one request at a time.
func (s *Server) readKeys(q keylist.Request) (keylist.Page, error) {
	if s.cfg.Nodes.Find(s.cfg.Name).Witness {
		return keylist.Page{}, errors.New("a witness serves no keys: ask another node")
	}
	select {
	case s.listing <- struct{}{}:
		defer func() { <-s.listing }()
	case <-time.After(listingWait):
		return keylist.Page{}, errors.New("this node is busy with other pages of keys: try again")
	}
	view, _ := s.backend.LocalView()
	if view == nil {
		return keylist.Page{}, errors.New("this node has no state to read from at the moment: ask another node")
	}
	defer view.Release()
	return keylist.Read(view, q)
}
