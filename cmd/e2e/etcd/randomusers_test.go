//go:build e2e

package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// addUsers adds these users, each of which has the role of the same name, except for rolelessUser.
const (
	// adminUser makes the test's own calls. The random calls never name it.
	adminUser     = "operator"
	readWriteUser = "alice"
	readOnlyUser  = "read"
	writeOnlyUser = "write"
	rolelessUser  = "anonymous"

	rootName      = "root" // of a user and of a role
	firstPassword = "first"
	// authMethods is the number of methods of the Auth service.
	authMethods = 17
)

// tokenPair holds the tokens that the two stores have issued for the same login.
type tokenPair struct {
	user         string
	ours, theirs string
}

var noToken = &tokenPair{}

func withToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// userState is the part of a differential test's state that concerns access control.
type userState struct {
	hasUsers bool // whether the random calls include users
	enabled  bool
	admin    *tokenPair // noToken while access control is off
	// The field valid holds the latest login of each user other than adminUser. The field stale holds the latest
	// logins that have ended.
	valid, stale []*tokenPair
	passwords    map[string]string // of the users that can log in, other than adminUser
	passwordless map[string]bool   // users that were added with the option NoPassword
	hashes       map[string]string // values for HashedPassword, keyed by password
	owners       map[int64]string  // "" for a lease that was granted while access control was off
	rights       map[string]rights // cache of rightsOf
	lastGrant    *pb.AuthRoleGrantPermissionRequest
	// revisionGap is the amount by which repairs have put etcd's revision of the users ahead of Arakoon's.
	revisionGap uint64

	outcomes  map[string]int // number of random calls by situation and result
	succeeded map[string]int // number of random calls of the Auth service by request type
	failed    map[string]int
}

func newUserState() userState {
	return userState{admin: noToken, passwords: map[string]string{}, passwordless: map[string]bool{},
		hashes: map[string]string{}, owners: map[int64]string{}, rights: map[string]rights{},
		outcomes: map[string]int{}, succeeded: map[string]int{}, failed: map[string]int{}}
}

func addUser(name string) *pb.AuthUserAddRequest {
	return &pb.AuthUserAddRequest{Name: name, Password: firstPassword}
}

func grant(role string, access authpb.Permission_Type, key, end string) *pb.AuthRoleGrantPermissionRequest {
	return &pb.AuthRoleGrantPermissionRequest{Name: role,
		Perm: &authpb.Permission{PermType: access, Key: []byte(key), RangeEnd: []byte(end)}}
}

func revocationOf(role string, p *authpb.Permission) *pb.AuthRoleRevokePermissionRequest {
	return &pb.AuthRoleRevokePermissionRequest{Role: role, Key: p.GetKey(), RangeEnd: p.GetRangeEnd()}
}

// addUsers turns access control on, and makes the random calls include users from now on.
func (d *differential) addUsers() {
	d.hasUsers = true
	for _, password := range []string{"hashed", "also hashed"} {
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		require.NoError(d.t, err)
		d.hashes[password] = base64.StdEncoding.EncodeToString(hash)
	}
	calls := []any{
		&pb.AuthStatusRequest{}, &pb.AuthUserListRequest{}, &pb.AuthDisableRequest{},
		&pb.AuthEnableRequest{}, addUser(rootName), &pb.AuthEnableRequest{},
		&pb.AuthUserGrantRoleRequest{User: rootName, Role: rootName}, addUser(adminUser), addUser(rolelessUser),
	}
	for _, permission := range []*pb.AuthRoleGrantPermissionRequest{
		grant(readWriteUser, authpb.Permission_READWRITE, "a", "b"),
		grant(readOnlyUser, authpb.Permission_READ, "a", "c"),
		grant(writeOnlyUser, authpb.Permission_WRITE, "a", "\x00"),
	} {
		name := permission.Name
		calls = append(calls, addUser(name), &pb.AuthRoleAddRequest{Name: name}, permission,
			&pb.AuthUserGrantRoleRequest{User: name, Role: name})
	}
	for _, call := range calls {
		d.exchange(call)
	}
	d.restoreAdmin()
	d.exchange(&pb.AuthEnableRequest{})
	require.True(d.t, d.enabled)
}

// restoreAdmin gives adminUser the role root, which it loses when that role is deleted.
func (d *differential) restoreAdmin() {
	d.exchange(&pb.AuthUserGrantRoleRequest{User: adminUser, Role: rootName})
}

// tokensOf logs in as a user whose password is known.
func (d *differential) tokensOf(user string) *tokenPair {
	x := d.exchangeAs(noToken, &pb.AuthenticateRequest{Name: user, Password: d.passwords[user]})
	require.Empty(d.t, x.theirs.err)
	return d.valid[len(d.valid)-1]
}

// takeTokens removes the values that cannot be equal from the responses of the Auth service, and keeps the tokens.
func (d *differential) takeTokens(x exchange) {
	if status := lastMessage[*pb.AuthStatusResponse](x.theirs); status != nil {
		status.AuthRevision -= d.revisionGap
	}
	ours, theirs := lastMessage[*pb.AuthenticateResponse](x.ours), lastMessage[*pb.AuthenticateResponse](x.theirs)
	if ours == nil || theirs == nil {
		return
	}
	tokens := &tokenPair{user: x.call.(*pb.AuthenticateRequest).Name, ours: ours.Token, theirs: theirs.Token}
	ours.Token = ""
	theirs.Token = ""
	if tokens.user == adminUser {
		d.admin = tokens
		return
	}
	d.valid = slices.DeleteFunc(d.valid, func(earlier *tokenPair) bool { return earlier.user == tokens.user })
	d.valid = append(d.valid, tokens)
}

// observe updates the state after a call that has succeeded.
func (d *differential) observe(x exchange) {
	switch r := x.call.(type) {
	case *pb.LeaseGrantRequest:
		d.owners[r.ID] = ""
		if d.enabled {
			d.owners[r.ID] = x.caller.user
		}
	case *lockpb.LockRequest: // the next call for this lock would otherwise wait
		unlock := &lockpb.UnlockRequest{Key: lastMessage[*lockpb.LockResponse](x.theirs).Key}
		d.exchangeAs(x.caller, unlock)
	case *pb.AuthEnableRequest:
		d.enabled = true
		d.exchangeAs(noToken, &pb.AuthenticateRequest{Name: adminUser, Password: firstPassword})
		d.rightsChanged()
	case *pb.AuthDisableRequest:
		d.enabled = false
		d.admin = noToken
		d.endLogins(func(*tokenPair) bool { return true })
	case *pb.AuthUserAddRequest:
		d.passwordless[r.Name] = r.Options.GetNoPassword()
		if !d.passwordless[r.Name] && r.Name != adminUser {
			d.passwords[r.Name] = r.Password
		}
	case *pb.AuthUserChangePasswordRequest:
		d.passwordChanged(r.Name, cmp.Or(r.Password, d.passwordOfHash(r.HashedPassword)))
	case *pb.AuthUserDeleteRequest:
		d.passwordChanged(r.Name, "")
		d.rightsChanged()
	case *pb.AuthRoleGrantPermissionRequest:
		d.lastGrant = r
		d.exchange(&pb.AuthRoleGetRequest{Role: r.Name})
		d.rightsChanged()
	case *pb.AuthRoleDeleteRequest:
		d.restoreAdmin()
		d.rightsChanged()
	case *pb.AuthUserGrantRoleRequest, *pb.AuthUserRevokeRoleRequest, *pb.AuthRoleRevokePermissionRequest:
		d.rightsChanged()
	}
}

func (d *differential) passwordOfHash(hash string) string {
	for password, known := range d.hashes {
		if hash == known {
			return password
		}
	}
	return ""
}

// passwordChanged ends the logins of a user. The new password is empty if there is none.
func (d *differential) passwordChanged(user, password string) {
	d.passwords[user] = password
	if password == "" || d.passwordless[user] {
		delete(d.passwords, user)
	}
	d.endLogins(func(tokens *tokenPair) bool { return tokens.user == user })
	for _, w := range d.running {
		if w.caller.user == user {
			d.loseAccess(w, loginEnded)
		}
	}
}

func pickIf[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

func (d *differential) endLogins(ends func(*tokenPair) bool) {
	const maxStale = 8
	for _, tokens := range d.valid {
		if ends(tokens) {
			d.stale = append(d.stale, tokens)
		}
	}
	d.valid = slices.DeleteFunc(d.valid, ends)
	d.stale = d.stale[max(0, len(d.stale)-maxStale):]
}

// rightsChanged finds the watchers that have lost their access.
func (d *differential) rightsChanged() {
	clear(d.rights)
	for _, w := range d.running {
		switch key := cmp.Or(string(w.request.Key), "\x00"); {
		case !d.enabled:
		case w.caller == noToken:
			d.loseAccess(w, mustLogIn)
		case !d.rightsOf(w.caller.user).allow(authpb.Permission_READ, key, string(w.request.RangeEnd)):
			d.loseAccess(w, "")
		}
	}
}

// lostAccess describes how Arakoon must end a watcher.
type lostAccess struct {
	revision int64  // of the last event that the watcher may receive
	err      string // the beginning of the stream's error, or "" if only the watcher is cancelled
}

// loseAccess waits until Arakoon has ended a watcher. It could otherwise regain its access before the node has noticed.
func (d *differential) loseAccess(w *watcherPair, err string) {
	if w.lost == nil {
		w.lost = &lostAccess{revision: d.generator.revision, err: err}
		w.ours.done <- <-w.ours.done
	}
}

// rights holds the roles of a user and all of their permissions, as etcd lists them.
type rights struct {
	roles       []string
	permissions []*authpb.Permission
}

// askEtcd makes a call on etcd alone, as an admin. It returns nil if the call fails.
func askEtcd[M any](d *differential, call any) M {
	return lastMessage[M](d.theirs.call(withToken(d.t.Context(), d.admin.theirs), call))
}

func (d *differential) permissionsOf(role string) []*authpb.Permission {
	return askEtcd[*pb.AuthRoleGetResponse](d, &pb.AuthRoleGetRequest{Role: role}).GetPerm()
}

func (d *differential) rightsOf(user string) rights {
	r, cached := d.rights[user]
	if !cached {
		r.roles = askEtcd[*pb.AuthUserGetResponse](d, &pb.AuthUserGetRequest{Name: user}).GetRoles()
		for _, role := range r.roles {
			r.permissions = append(r.permissions, d.permissionsOf(role)...)
		}
		d.rights[user] = r
	}
	return r
}

func (r rights) isRoot() bool { return slices.Contains(r.roles, rootName) }

func covers(start, end, key string) bool {
	return key == start && end == "" || key >= start && (key < end || end == "\x00")
}

// allow reports whether the rights cover a range. A gap can begin only at its start or at the end of a permission.
func (r rights) allow(access authpb.Permission_Type, start, end string) bool {
	candidates := []string{start}
	for _, p := range r.permissions {
		candidates = append(candidates, cmp.Or(string(p.RangeEnd), string(p.Key)+"\x00"))
	}
	isGap := func(key string) bool {
		return covers(start, end, key) && !slices.ContainsFunc(r.permissions, func(p *authpb.Permission) bool {
			hasType := p.PermType == access || p.PermType == authpb.Permission_READWRITE
			return hasType && covers(string(p.Key), string(p.RangeEnd), key)
		})
	}
	return r.isRoot() || !slices.ContainsFunc(candidates, isGap)
}

// pickCaller returns a random caller. It makes the generator prefer the keys to which the caller has access, because
// nearly every transaction would otherwise be denied.
func (d *differential) pickCaller() *tokenPair {
	g := &d.generator
	g.preferred = nil
	switch {
	case !d.hasUsers || g.oneIn(30):
		return noToken
	case g.oneIn(25):
		return pick(g, append([]*tokenPair{{ours: "made up", theirs: "made up"}}, d.stale...)...)
	case len(d.valid) == 0 || g.oneIn(15):
		return d.admin
	}
	caller := pick(g, d.valid...)
	for i := 0; i < 3 && d.situationOf(caller) != byOrdinary; i++ {
		caller = pick(g, d.valid...)
	}
	r := d.rightsOf(caller.user)
	for _, key := range randomKeys {
		if r.allow(authpb.Permission_READ, key, "") || r.allow(authpb.Permission_WRITE, key, "") {
			g.preferred = append(g.preferred, key)
		}
	}
	return caller
}

// nextCall returns a random caller and its call.
func (d *differential) nextCall() (*tokenPair, any) {
	g := &d.generator
	caller := d.pickCaller()
	switch {
	case !d.hasUsers:
		return caller, g.call()
	case !d.enabled && g.oneIn(4):
		return caller, d.callWhileOff()
	case d.enabled && len(d.valid) < 4 && g.oneIn(6):
		return caller, d.login()
	case g.oneIn(5):
		return pick(g, caller, d.admin, d.admin, d.admin), d.authCall()
	case g.oneIn(50):
		return caller, &lockpb.LockRequest{Name: pick(g, keyA, keyB), Lease: g.lease()}
	default:
		return caller, g.call()
	}
}

// callWhileOff returns a call that concerns the conditions for turning access control on.
func (d *differential) callWhileOff() any {
	enable := &pb.AuthEnableRequest{}
	grantRoot := &pb.AuthUserGrantRoleRequest{User: rootName, Role: rootName}
	addRoot := &pb.AuthUserAddRequest{Name: rootName, Options: &authpb.UserAddOptions{NoPassword: d.generator.oneIn(2)}}
	demoteRoot := pick[any](&d.generator, &pb.AuthUserDeleteRequest{Name: rootName}, &pb.AuthRoleDeleteRequest{Role: rootName},
		&pb.AuthUserRevokeRoleRequest{Name: rootName, Role: rootName})
	return pick[any](&d.generator, enable, enable, grantRoot, grantRoot, addRoot, demoteRoot, d.login())
}

// login returns a login that is usually correct.
func (d *differential) login() *pb.AuthenticateRequest {
	g := &d.generator
	if len(d.passwords) == 0 || g.oneIn(8) {
		return &pb.AuthenticateRequest{Name: g.userName(), Password: pick(g, "", firstPassword, "hashed", "wrong")}
	}
	name := pick(g, slices.Sorted(maps.Keys(d.passwords))...)
	return &pb.AuthenticateRequest{Name: name, Password: d.passwords[name]}
}

func (g *callGenerator) userName() string {
	if g.oneIn(15) {
		return pick(g, "", "", "etcd:anonymous", "\u00e9", "a\nb", strings.Repeat("x", 129))
	}
	return pick(g, readWriteUser, readOnlyUser, writeOnlyUser, rolelessUser, rootName, "admin", "a.b:c d")
}

func (g *callGenerator) roleName() string {
	if g.oneIn(8) {
		return pick(g, "", rootName, rootName, "arakoon:read", "arakoon:other")
	}
	return pick(g, readWriteUser, readOnlyUser, writeOnlyUser, "admin", "\u00e9 \x00")
}

// permission returns a range that often adjoins another one.
func (g *callGenerator) permission() *authpb.Permission {
	p := &authpb.Permission{PermType: pick[authpb.Permission_Type](g, 0, 1, 2, 2, 2), Key: g.key(), RangeEnd: g.end()}
	if !g.oneIn(3) {
		bounds := []string{"\x00", "a", "a\x00", "a\x01", "b", "z", "\x00"}
		first := g.IntN(len(bounds) - 1)
		p.Key = []byte(bounds[first])
		p.RangeEnd = []byte(bounds[min(first+1+g.IntN(3), len(bounds)-1)])
	}
	if g.oneIn(50) {
		p.PermType = pick[authpb.Permission_Type](g, -1, 3, 258)
	}
	return pickIf(g.oneIn(50), nil, p)
}

// authCall returns a call of the Auth service. Those that hash a password are rare, because each takes about 0.1 s.
func (d *differential) authCall() any {
	g := &d.generator
	g.preferred = nil
	user, role := g.userName(), g.roleName()
	password := pick(g, firstPassword, firstPassword, "second", "", strings.Repeat("x", pick(g, 72, 73)))
	secondHash := pick(g, "", d.hashes["hashed"]) // accompanies a password
	switch kind := g.IntN(100); {
	case kind < 2:
		return pick[any](g, &pb.AuthEnableRequest{}, &pb.AuthDisableRequest{})
	case kind < 5:
		return &pb.AuthStatusRequest{}
	case kind < 11:
		return d.login()
	case kind < 17:
		options := pick(g, nil, nil, &authpb.UserAddOptions{}, &authpb.UserAddOptions{NoPassword: true})
		return &pb.AuthUserAddRequest{Name: user, Password: password, HashedPassword: secondHash, Options: options}
	case kind < 19:
		return &pb.AuthUserChangePasswordRequest{Name: user, Password: password, HashedPassword: secondHash}
	case kind < 23:
		hash := pick(g, d.hashes["hashed"], d.hashes["hashed"], d.hashes["also hashed"], pick(g, "", "not base64", "AAAA"))
		return &pb.AuthUserChangePasswordRequest{Name: user, HashedPassword: hash}
	case kind < 24:
		return &pb.AuthUserDeleteRequest{Name: user}
	case kind < 40:
		return &pb.AuthUserGrantRoleRequest{User: user, Role: role}
	case kind < 47:
		if r := d.rightsOf(user); r.isRoot() {
			role = rootName
		} else if g.oneIn(3) {
			role = pick(g, append([]string{role}, r.roles...)...)
		}
		return &pb.AuthUserRevokeRoleRequest{Name: user, Role: role}
	case kind < 53:
		return &pb.AuthRoleAddRequest{Name: role}
	case kind < 55:
		return &pb.AuthRoleDeleteRequest{Role: role}
	case kind < 76:
		return &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: g.permission()}
	case kind < 86:
		return revocationOf(role, pick(g, append(d.permissionsOf(role), g.permission())...))
	case kind < 96:
		return pick[any](g, &pb.AuthUserGetRequest{Name: user}, &pb.AuthRoleGetRequest{Role: role})
	default:
		return pick[any](g, &pb.AuthUserListRequest{}, &pb.AuthRoleListRequest{})
	}
}

func (e endpoint) callAuth(ctx context.Context, call any) (proto.Message, error) {
	switch r := call.(type) {
	case *pb.AuthEnableRequest:
		return e.AuthEnable(ctx, r)
	case *pb.AuthDisableRequest:
		return e.AuthDisable(ctx, r)
	case *pb.AuthStatusRequest:
		return e.AuthStatus(ctx, r)
	case *pb.AuthenticateRequest:
		return e.Authenticate(ctx, r)
	case *pb.AuthUserAddRequest:
		return e.UserAdd(ctx, r)
	case *pb.AuthUserGetRequest:
		return e.UserGet(ctx, r)
	case *pb.AuthUserListRequest:
		return e.UserList(ctx, r)
	case *pb.AuthUserDeleteRequest:
		return e.UserDelete(ctx, r)
	case *pb.AuthUserChangePasswordRequest:
		return e.UserChangePassword(ctx, r)
	case *pb.AuthUserGrantRoleRequest:
		return e.UserGrantRole(ctx, r)
	case *pb.AuthUserRevokeRoleRequest:
		return e.UserRevokeRole(ctx, r)
	case *pb.AuthRoleAddRequest:
		return e.RoleAdd(ctx, r)
	case *pb.AuthRoleListRequest:
		return e.RoleList(ctx, r)
	case *pb.AuthRoleDeleteRequest:
		return e.RoleDelete(ctx, r)
	case *pb.AuthRoleGrantPermissionRequest:
		return e.RoleGrantPermission(ctx, r)
	case *pb.AuthRoleRevokePermissionRequest:
		return e.RoleRevokePermission(ctx, r)
	default:
		// etcd's order of the permissions that begin at the same key is arbitrary once a role has had more than 12.
		response, err := e.RoleGet(ctx, r.(*pb.AuthRoleGetRequest))
		slices.SortStableFunc(response.GetPerm(), compareRanges)
		return response, err
	}
}

func compareRanges(a, b *authpb.Permission) int {
	return cmp.Or(bytes.Compare(a.Key, b.Key), bytes.Compare(a.RangeEnd, b.RangeEnd))
}

// The situations in which a call can be made.
const (
	whileOff      = "while access control is off"
	byRoot        = "with the role root"
	byOrdinary    = "with other roles"
	byRoleless    = "without a role"
	byStaleToken  = "with an invalid token"
	byAbsentToken = "without a token"
)

func (d *differential) situationOf(caller *tokenPair) string {
	switch {
	case !d.enabled:
		return whileOff
	case caller == noToken:
		return byAbsentToken
	case caller != d.admin && !slices.Contains(d.valid, caller):
		return byStaleToken
	case d.rightsOf(caller.user).isRoot():
		return byRoot
	case len(d.rightsOf(caller.user).roles) == 0:
		return byRoleless
	default:
		return byOrdinary
	}
}

func (d *differential) describe(caller *tokenPair) string {
	r := d.rightsOf(caller.user)
	return fmt.Sprintf("%s (user %q, roles %q, permissions %v)", d.situationOf(caller), caller.user, r.roles, r.permissions)
}

// count records the result of a random call on etcd.
func (d *differential) count(situation string, call any, result callResult) {
	outcome := "executed"
	if result.err != "" {
		d.refused++
		outcome = pickIf(refusesAccess(result.err), "denied", "failed")
	}
	d.outcomes[situation+": "+outcome]++
	if name, isAuth := strings.CutPrefix(fmt.Sprintf("%T", call), "*etcdserverpb.Auth"); isAuth {
		pickIf(result.err == "", d.succeeded, d.failed)["Auth"+name]++
	}
}

// checkOutcomes fails the test if the random calls have not exercised access control.
func (d *differential) checkOutcomes() {
	for _, outcome := range slices.Sorted(maps.Keys(d.outcomes)) {
		d.t.Logf("%5d calls %s", d.outcomes[outcome], outcome)
	}
	for _, request := range slices.Sorted(maps.Keys(d.succeeded)) {
		d.t.Logf("%5d executed, %4d refused: %s", d.succeeded[request], d.failed[request], request)
	}
	assert.Greater(d.t, d.outcomes[byOrdinary+": executed"], d.calls/10, "executed calls of ordinary users")
	assert.Greater(d.t, d.outcomes[byOrdinary+": denied"], d.calls/50, "denied calls of ordinary users")
	assert.Less(d.t, d.outcomes[whileOff+": executed"], d.calls/4, "executed calls while access control is off")
	if !testing.Short() {
		assert.Less(d.t, d.refused, d.calls*3/5, "refused calls")
		assert.Len(d.t, d.succeeded, authMethods, "methods of the Auth service that have succeeded")
		// AuthStatus fails only with an invalid token, which is too rare to be certain.
		assert.GreaterOrEqual(d.t, len(d.failed), authMethods-1, "methods of the Auth service that have failed")
	}
}
