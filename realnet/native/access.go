package native

import (
	"errors"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The store decides what a user may read and write, at the instance of each request (package kvstore/auth).
// The service says in whose name a request comes, keeps denied updates out of the log, and decides about
// orders to this node.

// signUpdate returns the update in the session's name. Before all nodes speak the version that has users,
// there are none, and no name is needed; a change of users is refused then anyway.
func (s *session) signUpdate(u command.Update) command.Update {
	if s.user == command.Anonymous || max(s.service.backend.Version(), command.NeedsVersion(u)) < command.UsersVersion {
		return u
	}
	return command.UpdateAs{User: s.user, Update: u}
}

// signQuery returns the query in the session's name.
func (s *session) signQuery(q command.Query) command.Query {
	if s.user == command.Anonymous {
		return q
	}
	return command.QueryAs{User: s.user, Query: q}
}

// denial returns the store's denial of an update without a trip through the log, so that a client without
// a role can't fill the disks. It is nil if the update is to be submitted. This node's newest policy only
// gives the hint; the denial is a linearizable read, behind the connection's earlier updates.
func (s *session) denial(u command.Update) (denied error, alive bool) {
	if s.service.backend.Policy().CheckUpdate(s.user, u) == nil {
		return nil, true
	}
	if !s.submitUpdates() || !s.waitIdle() {
		return nil, false
	}
	view, refusal := s.leasedView()
	if view == nil {
		if refusal == nil {
			return nil, false
		}
		return refusal, true
	}
	defer view.Release()
	return view.Policy().CheckUpdate(s.user, u), true
}

// noteDenial tells the log of a denial, without the key. It returns the message for the client, which also
// says why its certificate doesn't count, if that is so.
func (s *session) noteDenial(message string) string {
	s.service.warnings.Warn("denied a request: its user lacks a role", "port", "client", "user", s.user, "remote", s.nc.RemoteAddr().String())
	if s.unverified == nil {
		return message
	}
	return message + "; its certificate is ignored: " + s.unverified.Error()
}

// orderNeeds has the commands that are orders to this node, each with the role that it needs on all keys.
var orderNeeds = map[wire.Op]command.Role{
	wire.OpGetDB: command.RoleRead, wire.OpBackup: command.RoleRead,
	wire.OpFlushStore: command.RoleAdmin, wire.OpCollapseTLogs: command.RoleAdmin, wire.OpCopyDBToHead: command.RoleAdmin,
	wire.OpOptDB: command.RoleAdmin, wire.OpDefragDB: command.RoleAdmin, wire.OpDropMaster: command.RoleAdmin,
}

// serveOrder carries out an order if the session's user may give it, and writes its line of the audit.
func (s *session) serveOrder(r *wire.Request, do func(*wire.Request) bool) bool {
	s.failure = nil
	var alive bool
	if err := s.mayOrder(r.Op); err != nil {
		alive = s.failWith(err)
	} else if alive = do(r); !alive && s.failure == nil {
		s.failure = errBrokenOff
	}
	s.audit(r.Op.String(), "", s.failure)
	return alive
}

// mayOrder says why the session's user may not give an order now; nil if it may.
func (s *session) mayOrder(op wire.Op) error {
	if s.service.backend.PolicyPending() {
		return &command.Error{Code: command.CodeMaxConnections, Message: MsgReplaying}
	}
	return s.service.backend.Policy().Require(s.user, command.Grant{Role: orderNeeds[op]})
}

// MsgReplaying is the text of the refusal of an order, or of a local read, while Backend.PolicyPending.
const MsgReplaying = "this node has just started, and doesn't know the users yet: nothing was done, try again later"

var errBrokenOff = errors.New("the connection ended first")

// audit records an order that has ended with err.
func (s *session) audit(verb, object string, err error) {
	o := guard.AuditEntry{Verb: verb, Object: object, User: s.user, Remote: s.nc.RemoteAddr(), Outcome: guard.Done}
	if err != nil {
		o.Outcome, o.Reason = guard.Failed, err.Error()
	}
	if codeOf(err) == command.CodeDenied {
		o.Outcome = guard.Denied
	}
	s.service.cfg.Audit.Record(o)
}

// auditOf returns the words of the audit for an update, if it is one that the audit tells of.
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

// auditedUpdate serves a change of users, roles or features, and writes its line of the audit once it has an outcome.
func (s *session) auditedUpdate(r *wire.Request, verb, object string) bool {
	if !s.submitUpdates() || !s.waitIdle() {
		return false
	}
	s.failure = nil
	if err := s.checkFirstUser(r.Update); err != nil {
		s.audit(verb, object, err)
		return s.failWith(err)
	}
	c, alive := s.newCall(r)
	if c != nil {
		s.batch = append(s.batch, c)
		s.batchBytes = len(c.Update)
		alive = s.submitUpdates() && s.waitIdle()
		s.failure = s.outcome(c)
	}
	if codeOf(s.failure) != command.CodeNotMaster { // else it is an order to another node
		s.audit(verb, object, s.failure)
	}
	return alive
}

// checkFirstUser keeps a node from becoming the only admin. On a node's machine the command line shows that
// node's certificate, and the operator may not know it.
func (s *session) checkFirstUser(u command.Update) error {
	if _, adds := u.(command.AddUser); !adds || !tlslistener.Describe(s.nc).Identity.Node || !s.service.backend.Policy().Open() {
		return nil
	}
	if members := s.service.cfg.Members(); members.Find(s.user) == nil {
		return nil
	}
	return command.Errorf(command.CodeBadInput, "the caller becomes the first user and the admin, and this is the certificate of node %s: use a user's, such as admin.crt", s.user)
}

// outcome returns what a submitted update has failed with; nil if it was executed.
func (s *session) outcome(c *Call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.done || c.answer.Err == nil && c.answer.Result == nil {
		return errBrokenOff
	}
	if r := c.result(); r.Code != command.CodeOK {
		return &command.Error{Code: r.Code, Message: r.Message}
	}
	return nil
}
