// Package auth implements role-based access control. A [Policy] holds the users of a cluster with
// their roles, tokens and passwords. It is part of the replicated state and changes only through
// updates in the log, so all nodes have the same policy after applying the same instance.
//
// # Roles
//
// Users have roles, and roles give access to ranges of keys. The roles read, write and admin are predefined for every
// prefix, and apply to both key spaces. etcd's role root is admin on all keys. Any other role is created through etcd's
// API, and its permissions apply only to the etcd key space.
//
// # Rules
//
//   - While access control is off, the policy is open: every client may do everything, including turning it on. Only an
//     admin on all keys may turn it off again, and there is always such an admin while it is on.
//   - While there is no admin on all keys, a user that is added natively becomes one and turns access control on. It must
//     be the caller or come with a token.
//   - A caller that is not a known user is denied everything. An unauthenticated client
//     acts as the user command.Anonymous, if that user has been added. The caller command.Program is no user, and has the
//     write role on all keys.
//   - A command requires a role on every key that it could access, regardless of which keys exist.
//     Otherwise the whole command is denied. A range must lie within a single granted prefix, or within the
//     permissions of the user's other roles together.
//   - Reading or asserting a key requires the read role, and modifying a key requires the write
//     role. Counting keys requires read on all keys, and calling a user function requires write on
//     all keys.
//   - Granting and revoking a predefined role natively require admin on the prefix. Every other change of users or
//     roles, enabling a feature, listing the owners of leases and revoking a user's leases require admin on all keys.
//   - A Nop and listing users or features require no role when they are executed. Neither does setting the caller's own
//     token or password, if the caller was added natively and has not logged in with a password. A node has stricter
//     rules for the updates that it proposes (see [Policy.RequireWriter]).
//
// # Reading order
//
//	policy.go        users and their credentials
//	roles.go         roles, and the names of users and roles in etcd's API
//	ranges.go        the keys that the roles of a user cover
//	check.go         the roles that each command requires
//	keyset.go        roles on sets of keys, such as the keys of a lease
//	change.go        changes to users through the native protocol
//	calls.go         changes to users and roles through etcd's API
//	certificates.go  revoked certificates, and the protection of the last admin
//	revoked.go       taking away from a policy what later policies no longer allow
//	limits.go        each user's share of replicated resources
//	login.go         passwords, and the tokens that prove them
//	tokenuses.go     the expiry of tokens
//	locallogins.go   logins that need no master, and give no access to keys
//	codec.go         the encoding of a policy
package auth
