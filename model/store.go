package model

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// store is the immutable state that commands operate on. It consists of the key-value pairs and the
// users.
type store struct {
	content state
	users
}

func (s store) tables() [12]state {
	return [...]state{s.content, s.tokens, s.passwords, s.bcrypts, s.origins, s.roles, s.namedRoles, s.members,
		s.pinned, s.pinnedCAs, s.pinnedAt, s.revokedKeys}
}

func (s store) equal(t store) bool {
	ours, theirs := s.tables(), t.tables()
	return s.enforced == t.enforced && slices.Equal(s.permissions, t.permissions) &&
		slices.EqualFunc(ours[:], theirs[:], slices.Equal)
}

// apply checks the caller's permissions and executes a top-level update. It returns the new store
// and the result.
func (s store) apply(functions command.Functions, u command.Update) (store, command.Result) {
	identified := s.holdsCredentials(u)
	caller, u := command.Caller(u)
	var r command.Result
	switch change, isChange := u.(command.UserChange); {
	case !identified || !s.allows(caller, u):
		r.Code = command.CodeDenied
	case isChange:
		s.users, r.Code = s.change(caller, change)
	default:
		s.content, r = apply(s.content, functions, u)
	}
	return s, r
}

// query checks the caller's permissions and executes a query.
func (s store) query(q command.Query) command.QueryResult {
	caller, q := command.QueryCaller(q)
	switch _, lists := q.(command.ListUsers); {
	case !s.allows(caller, q):
		return command.QueryResult{Code: command.CodeDenied}
	case lists:
		return command.QueryResult{Value: command.EncodeUsers(s.visibleTo(caller))}
	default:
		return query(s.content, q)
	}
}

// ResultAgrees reports whether got, the actual result of u, matches the model's result want. The
// model produces no error messages for denied requests or for changes to users, so in these cases
// the message is not compared.
func ResultAgrees(u command.Update, got, want command.Result) bool {
	_, u = command.Caller(u)
	if _, isChange := u.(command.UserChange); isChange || got.Code == command.CodeDenied {
		got.Message = want.Message
	}
	return got.Equal(want)
}

// QueryResultAgrees is like [ResultAgrees], but compares the results of a query.
func QueryResultAgrees(got, want command.QueryResult) bool {
	if got.Code == command.CodeDenied {
		got.Message = want.Message
	}
	return got.Equal(want)
}
