package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/site"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// keysData is the input of the key browser's templates.
type keysData struct {
	Name, ClusterID string
	HasUsers        bool
	NeedsToken      bool   // whether to show instructions for obtaining a token
	Refusal         string // error shown instead of the result, if not empty

	user     string
	Space    keylist.Space // empty until a request that names no key space has been served
	Path     string        // the requested prefix or key
	Prefixes []string      // the prefixes that the user may read, or nil if it may read all keys
	// Elsewhere is true if nothing was found, but the user would find something in the other key space.
	Elsewhere bool

	Page  keylist.Page  // result for a prefix
	Entry keylist.Entry // result for a key
}

// Spaces returns the key spaces in the order of their tabs.
func (*keysData) Spaces() []keylist.Space { return []keylist.Space{keylist.Native, keylist.Etcd} }

// Folders returns the folders that contain d.Path, outermost first.
func (d *keysData) Folders() []keylist.Row {
	folders, _ := keylist.Crumbs(d.Path)
	return folders
}

// Base returns the part of d.Path after its folders.
func (d *keysData) Base() string {
	_, base := keylist.Crumbs(d.Path)
	return base
}

// browse wraps a handler of the key browser, which shows keys and values from this node's local
// state. The caller needs the same permissions as on the client port.
func (s *Server) browse(serve func(http.ResponseWriter, *http.Request, *keysData)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.backend.PolicyPending() {
			http.Error(w, native.MsgReplaying, http.StatusServiceUnavailable)
			return
		}
		policy := s.backend.Policy()
		user, err := s.authorizeRead(r)
		d := &keysData{Name: s.cfg.Name, ClusterID: s.cfg.ClusterID, HasUsers: !policy.Open(), user: user, Space: keylist.Space(r.URL.Query().Get("space"))}
		switch {
		case errors.Is(err, site.ErrCrossSite), err != nil && r.URL.Path == "/sizes": // that response is not a page
			deny(w, err)
		case err != nil:
			explainToken(w, d, err)
		case d.Space != "" && !slices.Contains(d.Spaces(), d.Space):
			http.Error(w, fmt.Sprintf("unknown key space %q: use space=native or space=etcd", d.Space), http.StatusBadRequest)
		default:
			if prefixes := keylist.Prefixes(policy, user); !slices.Contains(prefixes, "") {
				d.Prefixes = prefixes
			}
			serve(w, r, d)
		}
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

// keys serves the keys and folders that have a prefix. A request that names no key space gets the
// native one, unless only the etcd key space has such keys.
func (s *Server) keys(w http.ResponseWriter, r *http.Request, d *keysData) {
	d.Path = r.URL.Query().Get("prefix")
	start := r.URL.Query().Get("start")
	requested := d.Space
	d.Space = cmp.Or(requested, keylist.Native)
	done, err := s.readKeys(r.Context(), connectionOf(r).RemoteAddr(), d.user, func(keys keylist.Reader) (err error) {
		if requested == "" && !keys.HasKeys(keylist.Native, d.Path) && keys.HasKeys(keylist.Etcd, d.Path) {
			d.Space = keylist.Etcd
		} else {
			d.Space = cmp.Or(requested, keylist.Native)
		}
		d.Page, err = keys.List(d.Space, d.Path, start)
		d.Elsewhere = err == nil && len(d.Page.Rows) == 0 && keys.HasKeys(d.Space.Other(), d.Path)
		return err
	})
	done.release() // the page contains only the beginning of each value
	writeHeader(w, d.explain(err), htmlType)
	streamPage(w, "keys.html", d)
}

// key serves the page of one key, or its raw value if the query has the parameter "download".
func (s *Server) key(w http.ResponseWriter, r *http.Request, d *keysData) {
	d.Path = r.URL.Query().Get("key")
	d.Space = cmp.Or(d.Space, keylist.Native)
	conn := connectionOf(r)
	done, err := s.readKeys(r.Context(), conn.RemoteAddr(), d.user, func(keys keylist.Reader) (err error) {
		d.Entry, err = keys.Get(d.Space, d.Path)
		d.Elsewhere = errors.Is(err, keylist.ErrNotFound) && keys.Exists(d.Space.Other(), d.Path)
		return err
	})
	defer done.release()
	done.claim.BeginTransfer(func() { _ = conn.Close() })
	body := done.claim.Writer(w)
	if err != nil || !r.URL.Query().Has("download") {
		writeHeader(w, d.explain(err), htmlType)
		streamPage(body, "key.html", d)
		return
	}
	w.Header().Set("Content-Disposition", `attachment; filename="value"`)
	w.Header().Set("Content-Length", strconv.Itoa(len(d.Entry.Value)))
	writeHeader(w, http.StatusOK, "application/octet-stream")
	_, _ = body.Write(d.Entry.Value) // fails only if the client has disconnected
}

// explain sets d.Refusal to the message for the outcome of a read, and returns the HTTP status code.
func (d *keysData) explain(err error) int {
	if err == nil {
		return http.StatusOK
	}
	d.Refusal = err.Error()
	refusal, byStore := errors.AsType[*command.Error](err)
	switch {
	case errors.Is(err, keylist.ErrNotFound):
		d.Refusal = fmt.Sprintf("This key does not exist in the %s key space.", d.Space)
		return http.StatusNotFound
	case byStore && refusal.Code == command.CodeNotSupported:
		d.Refusal = "The etcd key space is not enabled. Next: arakoon cluster features --enable revisions"
		return http.StatusNotFound
	case byStore && refusal.Code == command.CodeDenied:
		d.Refusal = refusal.Message
		return http.StatusForbidden
	}
	return http.StatusServiceUnavailable
}

// A keyRead holds the resources of a completed read. Both fields may be nil.
type keyRead struct {
	account *guard.Account
	claim   *guard.Claim // memory of the result
}

func (k keyRead) release() {
	k.claim.Release()
	if k.account != nil {
		k.account.Close()
	}
}

// readKeys calls read with the node's latest view. The read is charged to its client at the Gate,
// like a read on the client port, and is repeated if it had to wait. The caller must release the
// result, even after an error.
func (s *Server) readKeys(ctx context.Context, remote net.Addr, user string, read func(keylist.Reader) error) (done keyRead, err error) {
	if s.cfg.Nodes.Find(s.cfg.Name).Witness {
		return done, errors.New("a witness does not serve keys: use another node")
	}
	done.account = s.cfg.Gate.Open(user, remote, func() bool { return s.backend.Policy().HasRole(user) })
	var refused error
	done.claim, refused = done.account.Read(ctx, admission.AllowanceBytes, func(m *guard.Meter) {
		view, _ := s.backend.LocalView()
		if view == nil {
			err = errors.New("this node has no state to read from at the moment: use another node")
			return
		}
		defer view.Release()
		err = read(keylist.Reader{View: view, User: user, Charge: func(bytes int) bool {
			memory, work := kvstore.CostOf(bytes)
			return m.Hold(memory) && m.Work(work)
		}})
	})
	return done, cmp.Or(refused, err)
}

// transferBytes is the size of the pieces in which the key browser sends a response.
const transferBytes = 32 << 10

// streamPage sends the output of a template without holding all of it in memory.
func streamPage(w io.Writer, name string, d *keysData) {
	buffered := bufio.NewWriterSize(w, transferBytes)
	execute(buffered, name, d)
	_ = buffered.Flush() // fails only if the client has disconnected
}
