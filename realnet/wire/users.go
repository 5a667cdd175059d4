package wire

import (
	"strconv"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// The following commands are extensions to the Arakoon protocol, which has no concept of users. A
// server that does not implement them responds as it does to any unknown command.
//
//	CHANGE_USER        string (a command.UserChange, see command.Encode)  ->  no result
//	LIST_USERS         consistency  ->  string (see command.EncodeUsers)
//	LIST_LEASE_OWNERS  consistency  ->  string (see command.EncodeLeaseOwners)

// decodeUserChange decodes the payload of CHANGE_USER. It rejects every update that is not a
// command.UserChange. Otherwise a client could impersonate any user by sending an update that
// specifies its own caller or credential.
func decodeUserChange(payload []byte) (command.Update, error) {
	const maxBytes = 4 << 10 // enough for the longest user name and prefix
	if len(payload) <= maxBytes {
		u, _ := command.Decode(payload) // u is nil if decoding fails
		switch change := u.(type) {
		case command.Authenticated, command.AuthCall: // only a node creates these
		case command.UserChange:
			return change, nil
		default:
		}
	}
	return nil, &ProtocolError{Reason: "CHANGE_USER payload is not a valid user change",
		Response: AppendError(nil, command.CodeUnknownFailure, "invalid user change: the payload is malformed, or the name or prefix is too long")}
}

// DescribeChange formats a user change in command-line syntax, for the audit log. verb is the
// subcommand of release 0.2.0, such as "role grant", and object contains its arguments. The hash of a token or
// password is never included.
func DescribeChange(c command.UserChange) (verb, object string) {
	grant := func(g command.Grant) string { return " " + g.Role.String() + " " + strconv.Quote(g.Prefix) }
	switch c := c.(type) {
	case command.AddUser:
		return "user add", c.Name
	case command.AddFirstUser:
		return "user add", c.Name + " --token-file"
	case command.SetPassword:
		if len(c.Hash) == 0 {
			return "user passwd", c.User + " --remove"
		}
		return "user passwd", c.User
	case command.SetCertificates:
		if c.Keys == "" {
			return "user cert", c.User + " --any"
		}
		return "user cert", c.User
	case command.RemoveUser:
		return "user remove", c.Name
	case command.GrantRole:
		return "role grant", c.User + grant(c.Grant)
	case command.RevokeRole:
		return "role revoke", c.User + grant(c.Grant)
	case command.RevokeLeases:
		return "user leases", c.User + " --revoke"
	case command.SetToken:
		if len(c.Hash) == 0 {
			return "user token", c.User + " --remove"
		}
	default:
	}
	return "user token", c.Subject()
}
