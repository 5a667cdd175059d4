// Package auth decides what each user may do. A [Policy] is the users of a cluster with their
// roles and tokens. It is part of the store's state, and changes by updates in the log only, so
// all nodes have the same one after the same instance.
//
// # The rules
//
//   - A cluster without users is open: everything is allowed to everybody.
//   - Otherwise a caller that is no user is denied everything. A client without identity is the
//     user command.Anonymous, if that was added.
//   - A command needs its role on every key that it may touch, whatever is stored. Otherwise all
//     of it is denied. A range must lie within one granted prefix.
//   - Queries and assertions need read, other updates write. Counting keys needs read on all keys,
//     a user function write on all keys.
//   - Granting and revoking need admin on the prefix. Adding and removing users, and setting the
//     token of another user, need admin on all keys.
//   - The first user must be the caller, and becomes admin on all keys. There is always such an
//     admin from then on, so a cluster never becomes open again.
//
// # Reading order
//
// policy.go (users and their roles), check.go (what a command needs), change.go (changes of
// users), codec.go.
package auth
