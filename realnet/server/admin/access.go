package admin

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/site"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/keylist"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// Rules specifies which requests require the caller to authenticate with a certificate or a token.
// Once the cluster has users, two further rules always apply: admin requests require the admin role
// on all keys, and the pages of an encrypted port require authentication.
type Rules struct {
	Encrypted          bool // true if the port accepts only TLS
	PagesNeedIdentity  bool
	AdminNeedsIdentity bool
	// KeysNeedIdentity is set if the client port requires a certificate, so that the admin port
	// cannot be used to read keys without authentication.
	KeysNeedIdentity bool
}

// TLSRefusal returns the raw HTTP response that a TLS-only admin port sends to a plaintext request.
func TLSRefusal() []byte {
	const text = "this port speaks TLS only: use https://\n"
	return fmt.Appendf(nil, "HTTP/1.1 %d %s\r\nUpgrade: TLS/1.2\r\nContent-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
		http.StatusUpgradeRequired, http.StatusText(http.StatusUpgradeRequired), len(text), text)
}

// Authentication errors. Their messages never include the token.
var (
	errNoIdentity = remedy.Wrap(errors.New("authentication required: use a certificate signed by the cluster's CA, or a token"),
		remedy.Do("%s, or %s", certs.Issue, remedy.Command("arakoon user token NAME")))
	errUnknownToken = errors.New("the token does not belong to any user. Next: arakoon user token NAME")
	errLocalLogin   = errors.New("a login without a master gives no access to keys. Next: repeat the command once the cluster has a master")
	errNoLocalLogin = errors.New("without a master, each node must verify the password itself, and this one has not. Next: list it in --endpoints, and repeat the command")
)

// outagePaths lists the requests for which a local login identifies its user. See auth.LocalLogins.
var outagePaths = []string{"/", "/statusz", "/serve-alone", "/acknowledge"}

// identify returns the caller's user name. A token takes precedence over the client certificate. If
// authentication fails, identify returns command.Anonymous and an error.
func (s *Server) identify(r *http.Request) (string, error) {
	token, sent := tokenOf(r)
	if command.IsLocalToken(token) && slices.Contains(outagePaths, r.URL.Path) {
		if user := s.cfg.Tokens.IdentifyLocal(s.backend.Policy(), token); user != "" {
			return user, nil
		}
		return command.Anonymous, errNoLocalLogin
	}
	if sent {
		if user, _ := s.cfg.Tokens.Identify(s.backend.Policy(), token); user != "" {
			return user, nil
		}
		return command.Anonymous, errUnknownToken
	}
	switch c := tlslistener.Describe(connectionOf(r).Conn); {
	case c.Unverified != nil:
		return command.Anonymous, remedy.Adapt(c.Unverified, s.cfg.EtcdFlags)
	case !c.Identity.Verified:
		return command.Anonymous, remedy.Adapt(errNoIdentity, s.cfg.EtcdFlags)
	default:
		return backend.CertificateUser(s.backend.Policy(), c), nil
	}
}

// tokenOf extracts the token from a request. The token is either a bearer token or, for browsers,
// the password of HTTP basic authentication.
func tokenOf(r *http.Request) (token string, sent bool) {
	if _, password, ok := r.BasicAuth(); ok {
		return password, true
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// PagesNeedIdentity implements backend.Admin.
func (s *Server) PagesNeedIdentity() bool {
	rules := &s.cfg.Rules
	return rules.PagesNeedIdentity || rules.Encrypted && (s.backend.PolicyPending() || !s.backend.Policy().Open())
}

// authorizePages returns an error if the caller is not allowed to view the status pages.
func (s *Server) authorizePages(r *http.Request) error {
	if !s.PagesNeedIdentity() {
		return nil
	}
	_, err := s.identify(r)
	return err
}

// page wraps a handler so that it serves only callers that may view the status pages.
func (s *Server) page(do http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.authorizePages(r); err != nil {
			deny(w, err)
			return
		}
		do(w, r)
	}
}

// authorizeRead returns the user as whom the caller reads keys. It returns an error if the client
// port would also reject the caller. The user's roles are checked separately for each query.
func (s *Server) authorizeRead(r *http.Request) (user string, err error) {
	if err := s.checkSite(r); err != nil {
		return command.Anonymous, err
	}
	if token, _ := tokenOf(r); command.IsLocalToken(token) {
		return command.Anonymous, errLocalLogin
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

// authorizeReader returns an error unless the caller is a node or may read all keys. A node needs no role, because
// its certificate already gives access to the whole log.
func (s *Server) authorizeReader(r *http.Request) error {
	if tlslistener.Describe(connectionOf(r).Conn).IsNode() {
		return nil
	}
	if s.backend.PolicyPending() {
		return errors.New(native.MsgReplaying)
	}
	user, err := s.authorizeRead(r)
	if err != nil {
		return err
	}
	return s.backend.Policy().Require(user, command.Grant{Role: command.RoleRead})
}

// maySeeDigests reports whether the caller is a node or may read all keys. Digests are restricted
// because they are not keyed hashes: an attacker could use the difference between two digests to
// test guesses of a value that was written between them.
func (s *Server) maySeeDigests(r *http.Request) bool { return s.authorizeReader(r) == nil }

// maySeeDetails reports whether the caller is a node or has a role, or the cluster has no users. Other
// callers get the same description of loads and backups as in a health report.
func (s *Server) maySeeDetails(r *http.Request) bool {
	if tlslistener.Describe(connectionOf(r).Conn).IsNode() {
		return true
	}
	policy := s.backend.Policy()
	user, _ := s.identify(r) // a caller that fails to authenticate is anonymous
	return !s.backend.PolicyPending() && (policy.Open() || policy.HasRole(user))
}

// authorizeAdmin returns the caller's user name, and an error if the caller is not allowed to make
// admin requests.
func (s *Server) authorizeAdmin(r *http.Request) (user string, err error) {
	policy := s.backend.Policy()
	user, err = s.identify(r)
	if err != nil && (s.cfg.Rules.AdminNeedsIdentity || !policy.Open()) {
		return user, err
	}
	return user, policy.Require(user, command.Grant{Role: command.RoleAdmin})
}

// authorizeBootstrap is like authorizeAdmin for a node that has no cluster, and therefore no users
// yet. It accepts the future admin. It also accepts nodes, because their machines have no other
// certificate, and because a node's certificate already allows its holder to act as a peer.
func (s *Server) authorizeBootstrap(r *http.Request) (user string, err error) {
	if s.cfg.InitialAdmin == "" {
		return s.authorizeAdmin(r)
	}
	user, err = s.identify(r)
	if err != nil || user == s.cfg.InitialAdmin || tlslistener.Describe(connectionOf(r).Conn).IsNode() {
		return user, err
	}
	return user, command.Errorf(command.CodeDenied, "only %s or a node may bootstrap the cluster", s.cfg.InitialAdmin)
}

// An adminHandler serves an authorized admin request. It is responsible for completing the audit
// entry o and recording it.
type adminHandler func(w http.ResponseWriter, r *http.Request, o guard.AuditEntry)

// privileged wraps an admin handler with authorization and protection against cross-site request
// forgery. Denied requests are recorded in the audit log.
func (s *Server) privileged(action string, do adminHandler) http.HandlerFunc {
	serve := s.audited(action, s.authorizeAdmin, do)
	return func(w http.ResponseWriter, r *http.Request) {
		if s.backend.PolicyPending() {
			http.Error(w, native.MsgReplaying, http.StatusServiceUnavailable)
			return
		}
		serve(w, r)
	}
}

// audited is like privileged, but leaves the decision entirely to authorize.
func (s *Server) audited(action string, authorize func(*http.Request) (user string, err error), do adminHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		user, err := authorize(r)
		if err == nil {
			err = s.checkSite(r)
		}
		o := guard.AuditEntry{Action: action, User: user, Remote: connectionOf(r).RemoteAddr()}
		if err != nil {
			o.Outcome = guard.Denied
			o.Reason = err.Error()
			s.cfg.Audit.Record(o)
			deny(w, err)
			return
		}
		do(w, r, o)
	}
}

// checkSite rejects cross-origin requests and requests for a host name that does not belong to this
// node.
func (s *Server) checkSite(r *http.Request) error {
	if err := site.CheckOrigin(r); err != nil {
		return err
	}
	return site.CheckHost(r, s.HostNames())
}

// HostNames implements backend.Admin.
func (s *Server) HostNames() []string {
	n := s.cfg.Nodes.Find(s.cfg.Name)
	return slices.Concat([]string{n.Name, n.AdminIP}, n.IPs, n.VerifiedHosts)
}

// deny responds with status 403 if the caller lacks a role or the request is cross-site, and with
// status 401 if the caller is not authenticated.
func deny(w http.ResponseWriter, err error) {
	w.Header().Set(ReasonHeader, ReasonDenied)
	if e, lacksRole := errors.AsType[*command.Error](err); lacksRole {
		http.Error(w, e.Message, http.StatusForbidden)
	} else if errors.Is(err, site.ErrCrossSite) {
		http.Error(w, err.Error(), http.StatusForbidden)
	} else {
		askForToken(w)
		http.Error(w, err.Error(), http.StatusUnauthorized)
	}
}

// askForToken sets the header that makes a browser prompt for a password on status 401.
func askForToken(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="enter a token as the password"`)
}
