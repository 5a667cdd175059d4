// Package auth implements role-based access control. A [Policy] holds the users of a cluster with
// their roles, tokens and passwords. It is part of the replicated state and changes only through
// updates in the log, so all nodes have the same policy after applying the same instance.
//
// # Rules
//
//   - A cluster without users is open: every client may do everything.
//   - Otherwise, a caller that is not a known user is denied everything. An unauthenticated client
//     acts as the user command.Anonymous, if that user has been added.
//   - A command requires a role on every key that it could access, regardless of which keys exist.
//     Otherwise the whole command is denied. A range must lie within a single granted prefix.
//   - Reading or asserting a key requires the read role, and modifying a key requires the write
//     role. Counting keys requires read on all keys, and calling a user function requires write on
//     all keys.
//   - Granting and revoking a role require admin on the prefix. Adding or removing a user, setting
//     another user's token or password, revoking certificates, enabling a feature, listing the owners
//     of leases and revoking a user's leases require admin on all keys.
//   - A Nop, listing users or features, and setting the caller's own token or password require no role
//     when they are executed. A node has stricter rules for the updates that it proposes (see
//     [Policy.RequireWriter]).
//   - The first user must be the caller or come with a token, and becomes an admin on all keys. From
//     then on there is always at least one such admin, so a cluster never becomes open again.
//
// # Reading order
//
//	policy.go        users and their roles
//	check.go         the roles that each command requires
//	keyset.go        roles on sets of keys, such as the keys of a lease
//	change.go        changes to users
//	certificates.go  revoked certificates, and the protection of the last admin
//	revoked.go       taking away from a policy what later policies no longer allow
//	limits.go        each user's share of replicated resources
//	login.go         passwords, and the tokens that prove them
//	tokenuses.go     the expiry of tokens that are not used
//	codec.go         the encoding of a policy
package auth
