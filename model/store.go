package model

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// store is all that commands see: the content and the users. It is never changed in place.
type store struct {
	content state
	users
}

// tables returns all that a store consists of.
func (s store) tables() [3]state { return [3]state{s.content, s.tokens, s.roles} }

func (s store) equal(t store) bool {
	return slices.Equal(s.content, t.content) && slices.Equal(s.tokens, t.tokens) && slices.Equal(s.roles, t.roles)
}

// apply executes a top-level update, if its caller may ask for it.
func (s store) apply(functions command.Functions, u command.Update) (store, command.Result) {
	caller, u := command.Caller(u)
	var r command.Result
	switch change, isChange := u.(command.UserChange); {
	case !s.allows(caller, u):
		r.Code = command.CodeDenied
	case isChange:
		s.users, r.Code = s.change(caller, change)
	default:
		s.content, r = apply(s.content, functions, u)
	}
	return s, r
}

// query answers a query, if its caller may ask for it.
func (s store) query(q command.Query) command.QueryResult {
	caller, q := command.QueryCaller(q)
	switch _, lists := q.(command.ListUsers); {
	case !s.allows(caller, q):
		return command.QueryResult{Code: command.CodeDenied}
	case lists:
		return command.QueryResult{Value: command.EncodeUsers(s.seenBy(caller))}
	default:
		return query(s.content, q)
	}
}

// ResultAgrees reports whether got is the result of u for which the model gives want. The model
// has no words for a denial or for a change of users that fails: of those the code counts.
func ResultAgrees(u command.Update, got, want command.Result) bool {
	_, u = command.Caller(u)
	if _, isChange := u.(command.UserChange); isChange || got.Code == command.CodeDenied {
		got.Message = want.Message
	}
	return got.Equal(want)
}

// AnswerAgrees is ResultAgrees for a query.
func AnswerAgrees(got, want command.QueryResult) bool {
	if got.Code == command.CodeDenied {
		got.Message = want.Message
	}
	return got.Equal(want)
}
