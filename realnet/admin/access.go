package admin

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// Rules say for what a caller needs an identity: a certificate or a token. Once the cluster has users,
// orders need the role admin on all keys in any case, and the pages of an encrypted port an identity.
type Rules struct {
	Encrypted          bool // the port speaks TLS only
	PagesNeedIdentity  bool
	OrdersNeedIdentity bool
	KeysNeedIdentity   bool // the client port requires a certificate
}

// TLSRefusal is what an admin port that speaks TLS answers to clear text.
func TLSRefusal() []byte {
	const text = "this port speaks TLS only: use https://\n"
	return fmt.Appendf(nil, "HTTP/1.1 %d %s\r\nUpgrade: TLS/1.2\r\nContent-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
		http.StatusUpgradeRequired, http.StatusText(http.StatusUpgradeRequired), len(text), text)
}

// Why a caller has no identity. No error quotes a token.
var (
	errNoIdentity   = errors.New("this needs an identity: a certificate of the cluster's CA, or a token. Next: arakoon tls issue NAME, or arakoon user token NAME")
	errUnknownToken = errors.New("the token is no user's. Next: arakoon user token NAME")
)

// identify returns the caller's name: the token's user if it has sent one, else the name of its
// certificate. After an error the name is command.Anonymous.
func (s *Server) identify(r *http.Request) (string, error) {
	if token, sent := tokenOf(r); sent {
		if user, ok := s.backend.Policy().UserOfToken(sha256.Sum256([]byte(token))); ok {
			return user, nil
		}
		return command.Anonymous, errUnknownToken
	}
	switch c := tlslistener.Describe(connectionOf(r).Conn); {
	case c.Unverified != nil:
		return command.Anonymous, c.Unverified
	case !c.Identity.Verified:
		return command.Anonymous, errNoIdentity
	default:
		return command.UserNamed(c.Identity.Name), nil
	}
}

// tokenOf finds a token as a bearer token, or as the password that a browser has asked for.
func tokenOf(r *http.Request) (token string, sent bool) {
	if _, password, ok := r.BasicAuth(); ok {
		return password, true
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// mayLook says why the caller may not see the pages; nil if it may.
func (s *Server) mayLook(r *http.Request) error {
	rules := &s.cfg.Rules
	if !rules.PagesNeedIdentity && (!rules.Encrypted || !s.backend.PolicyPending() && s.backend.Policy().Open()) {
		return nil
	}
	_, err := s.identify(r)
	return err
}

// page serves a page to those that may look.
func (s *Server) page(do http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.mayLook(r); err != nil {
			deny(w, err)
			return
		}
		do(w, r)
	}
}

// mayRead returns the name in which the caller reads keys, or why it could not at the client port. Its
// roles are checked with each query.
func (s *Server) mayRead(r *http.Request) (user string, err error) {
	if err := s.checkSite(r); err != nil {
		return command.Anonymous, err
	}
	user, err = s.identify(r)
	if err == nil || errors.Is(err, errUnknownToken) || s.cfg.Rules.KeysNeedIdentity {
		return user, err
	}
	if policy := s.backend.Policy(); policy.Open() || len(keylist.Prefixes(policy, user)) > 0 {
		return user, nil
	}
	return user, err
}

// maySeeDigests reports whether the caller is a node, or may read all keys. Digests have no secret key: from
// the difference between two, anybody could check guesses at a value that was written between them.
func (s *Server) maySeeDigests(r *http.Request) bool {
	if tlslistener.Describe(connectionOf(r).Conn).Identity.Node {
		return true
	}
	user, err := s.mayRead(r)
	return err == nil && !s.backend.PolicyPending() && s.backend.Policy().Require(user, command.Grant{Role: command.RoleRead}) == nil
}

// mayOrder returns the caller's name, and why it may give no orders; nil if it may.
func (s *Server) mayOrder(r *http.Request) (user string, err error) {
	policy := s.backend.Policy()
	if user, err = s.identify(r); err != nil && (s.cfg.Rules.OrdersNeedIdentity || !policy.Open()) {
		return user, err
	}
	return user, policy.Require(user, command.Grant{Role: command.RoleAdmin})
}

// orderHandler serves an order, and completes and records its line of the audit.
type orderHandler func(w http.ResponseWriter, r *http.Request, o guard.AuditEntry)

// privileged lets a request pass if its caller may give orders, and no web page has forged it. A denial
// is a line of the audit.
func (s *Server) privileged(verb string, do orderHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.backend.PolicyPending() {
			http.Error(w, native.MsgReplaying, http.StatusServiceUnavailable)
			return
		}
		user, err := s.mayOrder(r)
		if err == nil {
			err = s.checkSite(r)
		}
		o := guard.AuditEntry{Verb: verb, User: user, Remote: connectionOf(r).RemoteAddr()}
		if err != nil {
			o.Outcome, o.Reason = guard.Denied, err.Error()
			s.cfg.Audit.Record(o)
			deny(w, err)
			return
		}
		do(w, r, o)
	}
}

// errForeignSite is in the error of a request that a web page may have made through an operator's browser.
var errForeignSite = errors.New("the request may come from a foreign web page")

// checkSite refuses a request from another origin, and one for a host name that is not this node's: a
// page whose own name has been pointed at this machine is of the same origin (DNS rebinding).
func (s *Server) checkSite(r *http.Request) error {
	if new(http.CrossOriginProtection).Check(&http.Request{Method: http.MethodPost, Host: r.Host, URL: r.URL, Header: r.Header}) != nil { // it passes every GET
		return fmt.Errorf("%w: its Origin is not this port", errForeignSite)
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	n := s.cfg.Nodes.Find(s.cfg.Name)
	own := slices.Concat([]string{"localhost", n.Name, n.AdminIP}, n.IPs)
	if net.ParseIP(host) == nil && (host == "" || !slices.ContainsFunc(own, func(name string) bool { return strings.EqualFold(name, host) })) {
		return fmt.Errorf("%w: its Host is neither an address nor a name that the configuration gives this node", errForeignSite)
	}
	return nil
}

// deny answers 403 to a caller that may not, and 401 to one that has shown no identity.
func deny(w http.ResponseWriter, err error) {
	w.Header().Set(ReasonHeader, ReasonDenied)
	if e, lacksRole := errors.AsType[*command.Error](err); lacksRole {
		http.Error(w, e.Message, http.StatusForbidden)
	} else if errors.Is(err, errForeignSite) {
		http.Error(w, err.Error(), http.StatusForbidden)
	} else {
		askForToken(w)
		http.Error(w, err.Error(), http.StatusUnauthorized)
	}
}

// askForToken makes a browser that gets a 401 ask for a password.
func askForToken(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="the password is a token"`)
}
