package native

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// sessionToken is the token from the prologue of a session. A user's token identifies a client that has no
// certificate, such as the operator of a cluster without TLS. The token of a login on the etcd port identifies any client.
//
// A session also has a sessionToken, possibly with an empty token, if its certificate might not identify a user (see
// backend.CertificateUser).
type sessionToken struct {
	text string
	// At most one of these fields is set, if the token identifies the user of the session.
	hash     []byte               // for a user's token
	password command.Fingerprints // for a login, see command.UpdateAs

	checked *auth.Policy // the last policy under which the session had its user
}

// userIn returns the user of a new session with the given token, and the sessionToken for that session.
func (s *session) userIn(policy *auth.Policy, token string) (string, *sessionToken) {
	t := &sessionToken{text: token, checked: policy}
	conn := tlslistener.Describe(s.nc)
	user, isLogin := s.server.cfg.Tokens.Identify(policy, token)
	switch {
	case s.claimsProgram(policy, token) && s.provesProgram(token):
		return command.Program, t
	case !isLogin && conn.Identity.Verified:
		return backend.CertificateUser(policy, conn), t
	case user == "":
		return command.Anonymous, t
	case isLogin:
		t.password = policy.PasswordHash(user).Fingerprint()
	default:
		hash := sha256.Sum256([]byte(token))
		t.hash = hash[:]
	}
	return user, t
}

// programTokenPrefix contains a character that no other token has.
const programTokenPrefix = "program:"

// NewProgramToken returns a secret with which the program that embeds a node acts as command.Program. It must not be
// stored, so that it ends with the process.
func NewProgramToken() string { return programTokenPrefix + rand.Text() }

// claimsProgram reports whether the session asks to act as command.Program, and the cluster supports that. A user
// with the name in the certificate takes precedence, which lets an admin choose other roles for the program.
func (s *session) claimsProgram(policy *auth.Policy, token string) bool {
	return strings.HasPrefix(token, programTokenPrefix) && !policy.HasUser(tlslistener.Describe(s.nc).Identity.Name) &&
		s.server.backend.Status().Protocol.Version >= command.ProgramSince
}

// provesProgram reports whether token belongs to the program that embeds a node of this cluster.
//
// With TLS, the client must also have the certificate of that node. A program presents its token to every node
// that it knows, and a removed node could otherwise replay it.
func (s *session) provesProgram(token string) bool {
	node := s.server.cfg.NodeOfProgram(token)
	conn := tlslistener.Describe(s.nc)
	return node != "" && (!conn.Encrypted || conn.Identity.CheckNode(node) == nil)
}

// useToken determines the user of a session that has not served any request yet.
func (s *session) useToken(token string) {
	if token == "" && !tlslistener.Describe(s.nc).IgnoredByEtcd {
		return
	}
	s.user, s.userToken = s.userIn(s.server.backend.Policy(), token)
	s.slot.Reassign(s.server.slotCaller(s.user))
	s.account.Close()
	s.openAccount()
}

// errTokenChanged has the same code as an eviction, which makes the client connect again.
var errTokenChanged = &command.Error{Code: command.CodeMaxConnections, Message: "the user of this connection's token has changed: nothing was done, connect again"}

// errUnknownProgram makes the client connect again too. A denial would fail the first calls of a program that is faster
// than the connections between the nodes.
var errUnknownProgram = &command.Error{Code: command.CodeMaxConnections,
	Message: "this node has not connected to the node inside this program: nothing was done, try again, and check " +
		"the messaging ports if this persists"}

// checkToken returns an error if the session's token has been revoked or may have become valid. A login does not
// expire while its session is open.
func (s *session) checkToken() *command.Error {
	t := s.userToken
	if t == nil {
		return nil
	}
	policy := s.server.backend.Policy()
	switch {
	case s.user != command.Program && !policy.Open() && s.claimsProgram(policy, t.text):
		return errUnknownProgram
	case s.user == command.Program && !s.provesProgram(t.text): // the removal of a node does not change the policy
		return errTokenChanged
	case policy == t.checked:
		return nil
	}
	valid := t.password == policy.PasswordHash(s.user).Fingerprint()
	if t.password == "" {
		user, _ := s.userIn(policy, t.text)
		valid = user == s.user
	}
	if !valid {
		return errTokenChanged
	}
	t.checked = policy
	return nil
}
