package wire

import (
	"strconv"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Arakoon has no users, so these two commands are ours. A server without them answers as to any unknown
// command.
//
//	CHANGE_USER  string: a command.UserChange, as command.Encode writes it  ->  nothing
//	LIST_USERS   consistency                                                ->  string: command.EncodeUsers

// decodeUserChange reads the payload of CHANGE_USER. Nothing but a change of users is taken from it: an
// update that names its own caller would let a client choose its user.
func decodeUserChange(payload []byte) (command.Update, error) {
	const maxBytes = 4 << 10 // more than a name and a prefix have
	if len(payload) <= maxBytes {
		u, _ := command.Decode(payload) // nil after an error
		if change, ok := u.(command.UserChange); ok {
			return change, nil
		}
	}
	return nil, &ProtocolError{Reason: "CHANGE_USER without a change of users",
		Answer: AppendError(nil, command.CodeUnknownFailure, "this is no change of users, or its name or prefix is too long")}
}

// DescribeChange returns a change of users in the words of the command line: one of a few verbs, and the
// rest. Neither has a token's hash.
func DescribeChange(c command.UserChange) (verb, object string) {
	grant := func(g command.Grant) string { return " " + g.Role.String() + " " + strconv.Quote(g.Prefix) }
	switch c := c.(type) {
	case command.AddUser:
		return "user add", c.Name
	case command.RemoveUser:
		return "user remove", c.Name
	case command.GrantRole:
		return "role grant", c.User + grant(c.Grant)
	case command.RevokeRole:
		return "role revoke", c.User + grant(c.Grant)
	case command.SetToken:
		if len(c.Hash) == 0 {
			return "user token", c.User + " --remove"
		}
	default:
	}
	return "user token", c.Subject()
}
