package native

import (
	"encoding/json"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// identify responds to an identification request (see wire.AppendIdentify) and closes the connection.
func (s *session) identify() {
	membership, err := s.identity()
	if err != nil {
		if !s.failWith(err) {
			return
		}
	} else {
		s.replies = wire.AppendIdentity(s.replies, s.server.cfg.ClusterID, membership)
	}
	if s.flushReplies() {
		s.closeGracefully()
	}
}

// identity returns the encoded membership, or an error if the client may not learn the cluster ID.
//
// Every client that knows the ID can request the membership and the statistics. An unauthenticated
// client therefore gets the ID only from a cluster that also gives it access to keys.
func (s *session) identity() ([]byte, error) {
	if s.user == command.Anonymous {
		if s.server.backend.PolicyPending() {
			return nil, &command.Error{Code: command.CodeMaxConnections, Message: MsgReplaying}
		}
		if !s.hasRole() && !s.hasLocalLogin() {
			return nil, s.server.backend.Policy().Require(s.user, command.Grant{Role: command.RoleRead})
		}
	}
	return json.Marshal(s.server.cfg.Members())
}

// hasLocalLogin reports whether the session's token belongs to a local login of a user with a role. Such a session
// remains anonymous for all other requests.
func (s *session) hasLocalLogin() bool {
	policy := s.server.backend.Policy()
	return s.userToken != nil && policy.HasRole(s.server.cfg.Tokens.IdentifyLocal(policy, s.userToken.text))
}
