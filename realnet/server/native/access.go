package native

import (
	"cmp"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Access to keys is enforced by the state machine, using the policy in effect at the log position
// of each request (see package kvstore/auth). This file attaches the user's identity to requests,
// keeps denied updates out of the log, and authorizes admin commands for the local node.

// signUpdate wraps u with the identity of the session's user, unless the user is anonymous.
func (s *session) signUpdate(u command.Update) command.Update {
	if s.user == command.Anonymous {
		return u // avoids copying the status
	}
	if s.userToken != nil && s.userToken.password != "" {
		return command.UpdateAs{User: s.user, Update: u, Password: s.userToken.password}
	}
	return command.Sign(u, s.user, tlslistener.Describe(s.nc).Certificate, s.server.backend.Status().Protocol.Version)
}

// signQuery wraps q with the name of the session's user, unless the user is anonymous.
func (s *session) signQuery(q command.Query) command.Query {
	if s.user == command.Anonymous {
		return q
	}
	return command.QueryAs{User: s.user, Query: q}
}

// checkAccess returns an error if the session's user may not execute u. Rejecting the update before
// it enters the log prevents unauthorized clients from filling the disks. alive is false if the
// connection is closed.
//
// The node's local policy may be stale, so a denial is confirmed with a linearizable read after the
// connection's earlier updates have completed.
func (s *session) checkAccess(u command.Update) (denied error, alive bool) {
	if kvstore.CheckNativeUpdate(s.server.backend.Policy(), s.user, u) == nil {
		return nil, true
	}
	if !s.submitUpdates() || !s.waitIdle() {
		return nil, false
	}
	view, refusal := s.consistentView()
	if view == nil {
		if refusal == nil {
			return nil, false
		}
		return refusal, true
	}
	defer view.Release()
	return kvstore.CheckNativeUpdate(view.Policy(), s.user, u), true
}

// prepareUserChange returns the form in which an audited update enters the log, or an error if it must
// not be proposed. The replica refuses a change of users until the cluster has reached version
// command.AuthenticatedSince.
func (s *session) prepareUserChange(u command.Update) (command.Update, error) {
	change, changesUser := u.(command.UserChange)
	if _, onlyLeases := u.(command.RevokeLeases); onlyLeases || !changesUser {
		return u, nil
	}
	if err := cmp.Or(s.checkFirstUser(u), s.awaitTurnToChangeUsers()); err != nil {
		return nil, err
	}
	version := s.server.backend.Status().Protocol.Version
	certificate := tlslistener.Describe(s.nc).Certificate

	// The caller's intermediate CAs are included, because a later root may sign them again.
	wrapped := command.Authenticated{UserChange: change, Authorities: s.server.cfg.Authorities().Union(certificate.Issuers)}
	if version >= command.AuthCallSince {
		wrapped.Time = time.Now().Unix()
	}
	if t := s.userToken; t != nil && (t.hash != nil || t.password != "") {
		wrapped.TokenHash = t.hash
	} else {
		wrapped.Certificate = certificate.InVersion(version)
	}
	return wrapped, nil
}

// awaitTurnToChangeUsers limits the rate at which a reader can write to the log, which it does by changing
// its own token or password. Each such change counts like a wrong password.
func (s *session) awaitTurnToChangeUsers() error {
	if !s.hasRole() || s.server.backend.Policy().RequireWriter(s.user) == nil {
		return nil
	}
	_, err := s.account.CheckPassword(s.ctx, func() bool { return false })
	return err
}

// logDenial logs a denied request without revealing its key, and returns the error message for the
// client. If the client's certificate failed verification, the reason is appended to the message.
func (s *session) logDenial(message string) string {
	s.server.warnings.Warn("denied a request because the user does not have the required role", "port", "client", "user", s.user, "remote", s.nc.RemoteAddr().String())
	if s.userToken != nil && s.user == command.Anonymous {
		if s.userToken.text == "" {
			return message + "; the certificate does not identify a user of etcd, as in etcd: pass --user"
		}
		return message + "; " + wire.MsgUnknownToken
	}
	if s.unverified == nil {
		return message
	}
	return message + "; the client certificate was ignored: " + s.unverified.Error()
}

// adminRoles maps each admin command to the role that its caller must have on all keys.
var adminRoles = map[wire.Op]command.Role{
	wire.OpGetDB: command.RoleRead, wire.OpCopyStore: command.RoleRead,
	wire.OpCreateBackup: command.RoleAdmin, // a full backup contains the users and their token hashes
	wire.OpFlushStore:   command.RoleAdmin, wire.OpCollapseTLogs: command.RoleAdmin, wire.OpCopyDBToHead: command.RoleAdmin,
	wire.OpOptDB: command.RoleAdmin, wire.OpDefragDB: command.RoleAdmin, wire.OpDropMaster: command.RoleAdmin,
}

// serveAdmin authorizes an admin command, executes it by calling do, and records the outcome in the
// audit log.
func (s *session) serveAdmin(r *wire.Request, do func(*wire.Request) bool) bool {
	s.failure = nil
	var alive bool
	if err := s.authorizeAdmin(r.Op); err != nil {
		alive = s.failWith(err)
	} else {
		alive = do(r)
		if !alive && s.failure == nil {
			s.failure = errConnectionClosed
		}
	}
	s.audit(r.Op.String(), "", s.failure)
	return alive
}

// authorizeAdmin returns an error if the session's user may not run the admin command op, or if the
// node cannot determine that yet.
func (s *session) authorizeAdmin(op wire.Op) error {
	if s.server.backend.PolicyPending() {
		return &command.Error{Code: command.CodeMaxConnections, Message: MsgReplaying}
	}
	return s.server.backend.Policy().Require(s.user, command.Grant{Role: adminRoles[op]})
}

// MsgReplaying is the error message sent while a restarted node is still catching up and its users
// and roles may be stale. It applies to admin commands, local reads and watches.
const MsgReplaying = "this node has just started, and doesn't know the users yet: nothing was done, try again later"

var errConnectionClosed = errors.New("the connection was closed before the operation completed")

// audit writes an audit log entry for a completed operation. err is nil if the operation succeeded.
func (s *session) audit(verb, object string, err error) {
	o := guard.AuditEntry{Action: verb, Object: object, User: s.user, Remote: s.nc.RemoteAddr(), Outcome: guard.Done}
	if err != nil {
		o.Outcome = guard.Failed
		o.Reason = err.Error()
	}
	if codeOf(err) == command.CodeDenied {
		o.Outcome = guard.Denied
	}
	s.server.cfg.Audit.Record(o)
}

// auditOf reports whether u must be recorded in the audit log and, if so, returns its description.
func auditOf(u command.Update) (verb, object string, audited bool) {
	switch u := u.(type) {
	case command.UserChange:
		verb, object = wire.DescribeChange(u)
		return verb, object, true
	case command.EnableFeature:
		return "feature enable", u.Name, true
	default:
		return "", "", false
	}
}

// auditedUpdate executes a change to users, roles or features, waits for its outcome, and records
// it in the audit log.
func (s *session) auditedUpdate(r *wire.Request, verb, object string) bool {
	if !s.submitUpdates() || !s.waitIdle() {
		return false
	}
	s.failure = nil
	var err error
	if r.Update, err = s.prepareUserChange(r.Update); err != nil {
		s.audit(verb, object, err)
		return s.failWith(err)
	}
	c, alive := s.newCall(r)
	if c != nil {
		alive = s.enqueue(c) && s.submitUpdates() && s.waitIdle()
		s.failure = s.outcome(c)
	}
	if codeOf(s.failure) != command.CodeNotMaster { // the client retries, and the master audits that attempt
		s.audit(verb, object, s.failure)
	}
	return alive
}

// checkFirstUser prevents a client that uses a node's certificate from creating the first user,
// because that node would become the only admin. Operators can do this by accident, since the
// command-line tool falls back to the node's certificate when it runs on a node's machine.
//
// If clients can have certificates, it also prevents a client without one from becoming the admin.
func (s *session) checkFirstUser(u command.Update) error {
	if _, withToken := u.(command.AddFirstUser); withToken && s.server.cfg.Encrypted {
		return command.Errorf(command.CodeBadInput, "the client port uses TLS, so the first user must have a certificate: connect with that certificate and without a token")
	}
	if _, adds := u.(command.AddUser); !adds || !tlslistener.Describe(s.nc).Identity.Node || !s.server.backend.Policy().AwaitsFirstAdmin() {
		return nil
	}
	if members := s.server.cfg.Members(); members.Find(s.user) == nil {
		return nil
	}
	return command.Errorf(command.CodeBadInput, "cannot add the first user with the certificate of node %s, because the caller becomes the admin: use a user certificate, such as admin.crt", s.user)
}

// outcome returns the result of the submitted update c. The result is nil on success, the update's
// error on failure, and errConnectionClosed if no response is available.
func (s *session) outcome(c *Call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.done || c.response.Err == nil && c.response.Result == nil {
		return errConnectionClosed
	}
	if r := c.result(); r.Code != command.CodeOK {
		return &command.Error{Code: r.Code, Message: r.Message}
	}
	return nil
}
