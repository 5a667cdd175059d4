package auth

import (
	"cmp"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// CheckUpdate returns nil if user may execute u. Otherwise it returns a *command.Error with
// CodeDenied that names the first missing role, if any. A user name embedded in u
// (command.UpdateAs) is ignored. The keys of an MVCCUpdate are not checked, because the store
// authorizes them itself.
func (p *Policy) CheckUpdate(user string, u command.Update) error {
	if p.Open() {
		return nil
	}
	c := p.caller(user)
	return c.denial(c.update(u))
}

// CheckQuery is like CheckUpdate, but checks a query.
func (p *Policy) CheckQuery(user string, q command.Query) error {
	if p.Open() {
		return nil
	}
	c := p.caller(user)
	return c.denial(c.query(q))
}

// Require returns nil if user has the predefined role g.Role on g.Prefix, and a *command.Error with CodeDenied
// otherwise. It authorizes operations that are not commands, such as taking a backup.
func (p *Policy) Require(user string, g command.Grant) error {
	if p.Open() {
		return nil
	}
	c := p.caller(user)
	return c.denial(c.prefix(g.Role, g.Prefix))
}

// RequireEtcd is like Require, but checks that the user's roles allow reading or writing the etcd keys from key to end.
// end has the same meaning as in a command.Permission.
func (p *Policy) RequireEtcd(user string, role command.Role, key, end string) error {
	if p.Open() {
		return nil
	}
	c := p.caller(user)
	allowed := c.user.etcdRanges(role)
	switch {
	case end == "" && allowed.contain(key):
		return nil
	case end == "":
		return c.denial(command.Grant{Role: role, Prefix: key}.String())
	case end == noEnd:
		return c.denial(allowed.missing(role, command.Including(key), command.Open()))
	default:
		return c.denial(allowed.missing(role, command.Including(key), command.Excluding(end)))
	}
}

// caller is the client whose command is being authorized. Its check methods return a description of
// the missing permission, such as `write on "a/"`, or the empty string if the command is allowed.
type caller struct {
	name string
	user *user // nil if the name is not a known user
}

// program holds the role of command.Program. It belongs to no policy, so no change of users can affect it.
var program = &user{origin: addedWithoutPassword,
	access: new(Policy).accessOf(&user{grants: []command.Grant{{Role: command.RoleWrite}}})}

func (p *Policy) caller(name string) caller {
	if name == command.Program {
		return caller{name, program}
	}
	return caller{name, p.find(name)}
}

// denial returns the error for the missing permission, or nil if the command is allowed. An unknown
// user is denied even if the command requires no role.
func (c caller) denial(missing string) error {
	switch {
	case c.user == nil && missing == "":
		return command.Errorf(command.CodeDenied, "%s is not a known user and has no role", displayName(c.name))
	case c.user == nil:
		return command.Errorf(command.CodeDenied, "%s is not a known user and lacks the role %s", displayName(c.name), missing)
	case missing != "":
		return command.Errorf(command.CodeDenied, "%s lacks the role %s", c.name, missing)
	default:
		return nil
	}
}

// displayName formats a user name for an error message. A name that is not valid is quoted and
// truncated.
func displayName(name string) string {
	if command.CheckUserName(name) != nil {
		return command.QuoteShort(name)
	}
	return name
}

func (c caller) update(u command.Update) (missing string) {
	switch u := u.(type) {
	case command.Set:
		return c.key(command.RoleWrite, u.Key)
	case command.Delete:
		return c.key(command.RoleWrite, u.Key)
	case command.DeletePrefix:
		return c.prefix(command.RoleWrite, u.Prefix)
	case command.Confirm:
		return c.key(command.RoleWrite, u.Key)
	case command.TestAndSet:
		return c.key(command.RoleWrite, u.Key)
	case command.Replace:
		return c.key(command.RoleWrite, u.Key)
	case command.Assert:
		return c.key(command.RoleRead, u.Key)
	case command.AssertExists:
		return c.key(command.RoleRead, u.Key)
	case command.AssertRange:
		return c.prefix(command.RoleRead, u.Prefix)
	case command.Sequence:
		return c.sequence(u.Updates)
	case command.UserFunction:
		return c.prefix(command.RoleWrite, "")
	case command.Nop, command.MVCCUpdate:
		// Nop accesses no keys, and the store authorizes an MVCCUpdate itself.
		return ""
	case command.RecordLoad:
		return c.writesAnyPrefix()
	case command.EnableFeature:
		return c.prefix(command.RoleAdmin, "")
	case command.UpdateAs:
		return c.update(u.Update)
	case command.Authenticated:
		return c.userChange(u.UserChange)
	case command.UserChange:
		return c.userChange(u)
	default:
		panic(fmt.Sprintf("auth: unknown update %T", u))
	}
}

func (c caller) sequence(steps []command.Update) (missing string) {
	for _, step := range steps {
		missing = c.update(step)
		if missing != "" {
			break
		}
	}
	return missing
}

func (c caller) userChange(change command.UserChange) (missing string) {
	switch change := change.(type) {
	case command.GrantRole:
		return c.prefix(command.RoleAdmin, change.Grant.Prefix)
	case command.RevokeRole:
		return c.prefix(command.RoleAdmin, change.Grant.Prefix)
	case command.SetToken, command.SetPassword:
		// etcd lets only admins set credentials. The thief of a password could otherwise give itself a token, which
		// would outlive the next change of that password.
		if change.Subject() == c.name && (c.user == nil || c.user.origin == addedNatively) {
			return ""
		}
	default:
	}
	return c.prefix(command.RoleAdmin, "")
}

func (c caller) query(q command.Query) (missing string) {
	switch q := q.(type) {
	case command.Get:
		return c.key(command.RoleRead, q.Key)
	case command.Exists:
		return c.key(command.RoleRead, q.Key)
	case command.Assert:
		return c.key(command.RoleRead, q.Key)
	case command.AssertExists:
		return c.key(command.RoleRead, q.Key)
	case command.MultiGet:
		return c.readKeys(q.Keys)
	case command.MultiGetOption:
		return c.readKeys(q.Keys)
	case command.Range:
		return c.between(command.RoleRead, q.First, q.Last)
	case command.RangeEntries:
		return c.between(command.RoleRead, q.First, q.Last)
	case command.RevRangeEntries:
		return c.between(command.RoleRead, q.Low, q.High)
	case command.PrefixKeys:
		return c.prefix(command.RoleRead, q.Prefix)
	case command.KeyCount:
		return c.prefix(command.RoleRead, "")
	case command.ListLeaseOwners:
		return c.prefix(command.RoleAdmin, "")
	case command.MVCCQuery:
		return "" // the store authorizes its keys
	case command.ListUsers, command.ListFeatures:
		return ""
	case command.QueryAs:
		return c.query(q.Query)
	default:
		panic(fmt.Sprintf("auth: unknown query %T", q))
	}
}

func (c caller) key(role command.Role, key string) (missing string) {
	if c.user.has(role, key) {
		return ""
	}
	return role.String() + " on " + command.QuoteShort(key)
}

func (c caller) prefix(role command.Role, prefix string) (missing string) {
	if c.user.has(role, prefix) {
		return ""
	}
	return command.Grant{Role: role, Prefix: prefix}.String()
}

func (c caller) readKeys(keys []string) (missing string) {
	for _, key := range keys {
		missing = c.key(command.RoleRead, key)
		if missing != "" {
			break
		}
	}
	return missing
}

func (c caller) between(role command.Role, first, last command.Bound) (missing string) {
	return c.user.nativeRanges(role).missing(role, first, last)
}

// missing returns a description of the role that the user lacks, unless one of the ranges contains all keys between
// first and last. An empty range is always allowed.
func (rs ranges) missing(role command.Role, first, last command.Bound) string {
	lowest := lowestKey(first)
	if !last.AdmitsAsUpper(lowest) {
		return ""
	}
	if r, found := rs.around(lowest); found && (r.end == "" || !last.AdmitsAsUpper(r.end)) {
		return ""
	}
	if !first.Some && !last.Some {
		return command.Grant{Role: role}.String()
	}
	return fmt.Sprintf("%v on the range from %s to %s", role, cmp.Or(boundKey(first), "the first key"), cmp.Or(boundKey(last), "the last key"))
}

// lowestKey returns the smallest key that satisfies the lower bound b.
func lowestKey(b command.Bound) (key string) {
	if b.Some {
		key = b.Key
	}
	if !b.Inclusive {
		key += "\x00"
	}
	return key
}

// boundKey returns the quoted key of b, or the empty string if b is unbounded.
func boundKey(b command.Bound) string {
	if !b.Some {
		return ""
	}
	return command.QuoteShort(b.Key)
}
