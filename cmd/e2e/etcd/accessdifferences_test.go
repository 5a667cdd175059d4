//go:build e2e

package etcd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"
)

var (
	denied       = resultOf(rpctypes.ErrGRPCPermissionDenied).err
	invalidToken = resultOf(rpctypes.ErrGRPCInvalidAuthToken).err
	missingToken = resultOf(rpctypes.ErrGRPCUserEmpty).err
	loginFailed  = resultOf(rpctypes.ErrGRPCAuthFailed).err

	accessRefusal = regexp.MustCompile("permission denied|invalid auth token|user name is empty")
)

const (
	// mustLogIn and loginEnded begin the errors after which a client opens a new stream.
	mustLogIn  = "Unavailable: arakoon: access control has been turned on"
	loginEnded = "Unavailable: arakoon: the login has ended"
	// refusedInput begins the errors for requests that only Arakoon refuses.
	refusedInput = "InvalidArgument: arakoon: "
)

// refusesAccess reports whether an error or the reason for a cancellation concerns the caller's token or rights.
func refusesAccess(text string) bool { return accessRefusal.MatchString(text) }

// checkNoExcess fails the test if Arakoon has returned or changed a key to which etcd denies the caller access. No
// allowed difference can excuse that.
func (d *differential) checkNoExcess(x exchange) {
	if d.enabled && x.exceedsEtcd() || x.lost != nil && x.eventsAfter(x.lost.revision) {
		d.fail(excessAccess + " " + x.String())
	}
}

func (x *exchange) eventsAfter(revision int64) bool {
	return slices.ContainsFunc(x.ours.events(), func(e *mvccpb.Event) bool { return e.Kv.ModRevision > revision })
}

func (x *exchange) exceedsEtcd() bool {
	d := x.test
	for i, m := range x.theirs.messages {
		theirs, isWatch := m.(*pb.WatchResponse)
		if isWatch && refusesAccess(theirs.CancelReason) && i < len(x.ours.messages) &&
			!x.ours.messages[i].(*pb.WatchResponse).Canceled {
			return true
		}
	}
	switch t := equivalentTxn(x.call); {
	case x.theirs.err == "":
		return false
	case x.ours.err != "":
		return refusesAccess(x.theirs.err) && x.ourRevision() > d.generator.revision
	case t != nil:
		return !x.etcdPermits(withoutEmptyRanges(t))
	}
	switch x.call.(type) {
	case *pb.LeaseLeasesRequest: // this call neither returns nor changes a key
		return false
	default:
		return refusesAccess(x.theirs.err)
	}
}

func (x *exchange) ourRevision() int64 {
	d := x.test
	result := d.ours.call(withToken(d.t.Context(), d.admin.ours), &pb.RangeRequest{Key: keyA, CountOnly: true})
	require.Empty(d.t, result.err)
	return lastMessage[*pb.RangeResponse](result).Header.Revision
}

// etcdPermits asks etcd whether the caller may execute t.
func (x *exchange) etcdPermits(t *pb.TxnRequest) bool {
	return x.askAsCaller(notTaken(t)).err == ""
}

func (x *exchange) askAsCaller(call any) callResult {
	return x.test.theirs.call(withToken(x.test.t.Context(), x.caller.theirs), call)
}

// equivalentTxn returns a transaction that accesses the same keys and leases as a call of the KV or Lock service. It
// returns nil for a compaction and for the calls of other services.
func equivalentTxn(call any) *pb.TxnRequest {
	switch r := call.(type) {
	case *pb.PutRequest, *pb.RangeRequest, *pb.DeleteRangeRequest, *pb.TxnRequest:
		return txnOf(r)
	case streamedRange:
		return txnOf(r.RangeRequest)
	case *lockpb.LockRequest:
		return txnOf(&pb.PutRequest{Key: fmt.Appendf(nil, "%s/%x", r.Name, r.Lease), Lease: r.Lease},
			&pb.RangeRequest{Key: fmt.Appendf(nil, "%s/", r.Name), RangeEnd: fmt.Appendf(nil, "%s0", r.Name)})
	default:
		return nil
	}
}

func namesKeys(t *pb.TxnRequest) bool {
	return slices.ContainsFunc(operationsOf(txnOf(t)), func(op *pb.RequestOp) bool {
		return op.GetRequestTxn() == nil || len(op.GetRequestTxn().Compare) > 0
	})
}

func isEmptyRange(r interface {
	GetKey() []byte
	GetRangeEnd() []byte
}) bool {
	start := string(r.GetKey())
	return !covers(start, string(r.GetRangeEnd()), start)
}

func withoutEmptyRanges(t *pb.TxnRequest) *pb.TxnRequest {
	isEmpty := func(op *pb.RequestOp) bool {
		return isEmptyRange(op.GetRequestRange()) || isEmptyRange(op.GetRequestDeleteRange())
	}
	t = proto.CloneOf(t)
	eachMessage(t, func(nested *pb.TxnRequest) {
		nested.Compare = slices.DeleteFunc(nested.Compare, func(c *pb.Compare) bool { return isEmptyRange(c) })
		nested.Success = slices.DeleteFunc(nested.Success, isEmpty)
		nested.Failure = slices.DeleteFunc(nested.Failure, isEmpty)
	})
	return t
}

// keysOfLeases returns the keys of each existing lease that a call keeps alive, revokes or attaches a key to. It
// returns nil unless the rules for the owners of leases apply to the caller.
func (d *differential) keysOfLeases(caller *tokenPair, call any) map[int64][][]byte {
	if !slices.Contains(d.valid, caller) {
		return nil
	}
	var ids []int64
	switch r := call.(type) {
	case *pb.LeaseKeepAliveRequest:
		ids = []int64{r.ID}
	case *pb.LeaseRevokeRequest:
		ids = []int64{r.ID}
	default:
		for _, op := range operationsOf(equivalentTxn(call)) {
			if id := op.GetRequestPut().GetLease(); id != 0 {
				ids = append(ids, id)
			}
		}
	}
	keys := map[int64][][]byte{}
	for _, id := range ids {
		if lease := askEtcd[*pb.LeaseTimeToLiveResponse](d, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true}); lease.TTL > 0 {
			keys[id] = lease.Keys
		}
	}
	return keys
}

// usesForeignEmptyLease reports whether the call uses a lease that has no keys and belongs to another user.
func (x *exchange) usesForeignEmptyLease() bool {
	for id, keys := range x.leaseKeys {
		if owner := x.test.owners[id]; len(keys) == 0 && owner != "" && owner != x.caller.user {
			return true
		}
	}
	return false
}

func (x *exchange) onlyOursDenies() bool { return x.ours.err == denied && x.theirs.err != denied }
func (x *exchange) onlyEtcdDenies() bool { return x.theirs.err == denied && x.ours.err != denied }

// repeatAsAdminIf returns its condition. If that is true, it first repeats the call as an admin on the store that has
// denied it. The stores then have the same state again, and the results must be equal.
func (x *exchange) repeatAsAdminIf(condition bool) bool {
	d := x.test
	switch {
	case !condition:
	case x.ours.err == denied:
		x.ours = d.ours.call(withToken(d.t.Context(), d.admin.ours), x.call)
		x.caller = d.admin
	default:
		x.theirs = d.theirs.call(withToken(d.t.Context(), d.admin.theirs), x.call)
	}
	return condition
}

// repair makes calls on each store that bring their users and roles into the same state again. A call may be nil.
func (x *exchange) repair(ours, theirs any) {
	d := x.test
	revisionAfter := func(e endpoint, token string, call any) uint64 {
		ctx := withToken(d.t.Context(), token)
		if call != nil {
			e.call(ctx, call) // it fails if there is nothing to undo
		}
		return lastMessage[*pb.AuthStatusResponse](e.call(ctx, &pb.AuthStatusRequest{})).GetAuthRevision()
	}
	d.revisionGap = revisionAfter(d.theirs, d.admin.theirs, theirs) - revisionAfter(d.ours, d.admin.ours, ours)
}

// watchRequests returns the request for each of etcd's responses to a watcher or a watchScript. It is nil for the
// response to a cancellation.
func (x *exchange) watchRequests() (requests []*pb.WatchCreateRequest) {
	if r, isWatcher := x.call.(*pb.WatchCreateRequest); isWatcher {
		return []*pb.WatchCreateRequest{r}
	}
	script, _ := x.call.(watchScript)
	for _, r := range script {
		if r != nil || !x.theirs.messages[len(requests)-1].(*pb.WatchResponse).Canceled {
			requests = append(requests, r)
		}
	}
	return requests
}

// eraseReasons removes the difference between the reasons for which both stores have refused a watcher, if
// those reasons match.
func (x *exchange) eraseReasons(match func(r *pb.WatchCreateRequest, ours, theirs string) bool) (found bool) {
	if x.theirs.err != "" || len(x.ours.messages) != len(x.theirs.messages) {
		return false
	}
	for i, r := range x.watchRequests() {
		ours, theirs := x.ours.messages[i].(*pb.WatchResponse), x.theirs.messages[i].(*pb.WatchResponse)
		if ours.CancelReason != theirs.CancelReason && match(r, ours.CancelReason, theirs.CancelReason) {
			ours.CancelReason = theirs.CancelReason
			found = true
		}
	}
	return found
}

// as returns an example in which a user makes calls.
func as(user string, calls ...any) func(*differential) {
	return func(d *differential) {
		tokens := d.tokensOf(user)
		for _, call := range calls {
			d.call(tokens, call)
		}
	}
}

// accessDifferences returns the differences that concern users. It is a function because its examples refer to it.
func accessDifferences() []difference {
	return []difference{
		{
			topic:   "Missing or invalid token in `Lock` and `Election`",
			example: func(d *differential) { d.call(noToken, &lockpb.LockRequest{Name: keyA, Lease: 1}) },
			erase:   eraseLockCode,
		},
		{
			topic:   "Invalid request that is also not authorized",
			example: func(d *differential) { d.call(noToken, &pb.PutRequest{}) },
			erase:   eraseOrderOfErrors,
		},
		{
			topic:   "Transaction without keys and without a token",
			example: func(d *differential) { d.call(noToken, txnOf()) },
			erase: func(x *exchange) bool {
				_, isTxn := x.call.(*pb.TxnRequest)
				return x.eraseAllIf(isTxn && x.caller == noToken && x.ours.err == missingToken && x.theirs.err == "" &&
					!namesKeys(x.call.(*pb.TxnRequest)))
			},
		},
		{
			topic:   "User without a role",
			example: as(rolelessUser, &pb.LeaseTimeToLiveRequest{ID: 1}),
			erase:   eraseRoleless,
		},
		{
			topic: "Use of a lease",
			example: func(d *differential) {
				as(rootName, &pb.LeaseGrantRequest{ID: 2, TTL: 100_000})(d)
				as(readWriteUser, &pb.LeaseKeepAliveRequest{ID: 2})(d)
			},
			erase: func(x *exchange) bool {
				return x.repeatAsAdminIf(x.onlyOursDenies() && x.usesForeignEmptyLease() &&
					!x.test.rightsOf(x.caller.user).isRoot())
			},
		},
		{
			topic:   "`LeaseLeases`",
			example: as(readWriteUser, &pb.LeaseLeasesRequest{}),
			erase: func(x *exchange) bool {
				_, lists := x.call.(*pb.LeaseLeasesRequest)
				return x.repeatAsAdminIf(lists && x.onlyEtcdDenies())
			},
		},
		{
			topic:   "Empty range without a permission",
			example: as(writeOnlyUser, &pb.RangeRequest{Key: keyB, RangeEnd: keyA}),
			erase:   eraseEmptyRange,
		},
		{
			topic: "Watcher that loses its access",
			example: func(d *differential) {
				d.startWatcher(d.tokensOf(readWriteUser), &pb.WatchCreateRequest{Key: keyA})
				d.exchange(&pb.AuthUserRevokeRoleRequest{Name: readWriteUser, Role: readWriteUser})
				d.exchange(&pb.PutRequest{Key: keyA})
				d.exchange(&pb.AuthUserGrantRoleRequest{User: readWriteUser, Role: readWriteUser})
				d.finishWatchers()
			},
			erase: eraseLostAccess,
		},
		{
			topic: "Second permission on the same range",
			example: as(rootName, grant(readOnlyUser, authpb.Permission_READ, "a", ""),
				grant(readOnlyUser, authpb.Permission_READWRITE, "a", "")),
			erase: eraseDuplicatePermission,
		},
		{
			topic: "Login of a user without a password",
			example: as(rootName, &pb.AuthUserAddRequest{Name: "admin", Options: &authpb.UserAddOptions{NoPassword: true}},
				&pb.AuthenticateRequest{Name: "admin"}),
			erase: func(x *exchange) bool {
				_, logsIn := x.call.(*pb.AuthenticateRequest)
				return x.eraseAllIf(logsIn && strings.Contains(x.theirs.err, "password was given for no password user") &&
					x.ours.err == loginFailed)
			},
		},
		{
			topic:   "Names of users",
			example: addUser("etcd:anonymous"),
			erase:   eraseUserName,
		},
		{
			topic:   "Roles that begin with `arakoon:`",
			example: &pb.AuthRoleAddRequest{Name: "arakoon:read"},
			erase:   eraseRoleName,
		},
		{
			topic:   "Unknown type of permission",
			example: grant(readOnlyUser, 3, "c", ""),
			erase:   erasePermissionType,
		},
		{
			topic:   "Malformed `HashedPassword`",
			example: &pb.AuthUserChangePasswordRequest{Name: rootName, HashedPassword: "AAAA"},
			erase:   eraseMalformedHash,
		},
	}
}

func eraseLockCode(x *exchange) bool {
	_, locks := x.call.(*lockpb.LockRequest)
	for _, refusal := range []string{invalidToken, missingToken} {
		if _, message, _ := strings.Cut(refusal, ": "); locks && x.theirs.err == "Unknown: "+message {
			x.theirs.err = refusal
			return true
		}
	}
	return false
}

func eraseOrderOfErrors(x *exchange) bool {
	if x.ours.err == denied && strings.HasSuffix(x.theirs.err, bcrypt.ErrPasswordTooLong.Error()) {
		return x.eraseAllIf(x.askAsCaller(&pb.AuthUserListRequest{}).err == denied)
	}
	if situation := x.test.situationOf(x.caller); situation != byStaleToken && situation != byAbsentToken {
		return false
	}
	if x.theirs.err != "" {
		return x.eraseAllIf(!refusesAccess(x.theirs.err) && x.ours.err == x.askAsCaller(&pb.RangeRequest{Key: keyA}).err)
	}
	return x.eraseReasons(func(r *pb.WatchCreateRequest, ours, _ string) bool {
		return r.StartRevision < 0 && refusesAccess(ours)
	})
}

func eraseRoleless(x *exchange) bool {
	isAuth := strings.Contains(fmt.Sprintf("%T", x.call), ".Auth")
	if isAuth || !x.onlyOursDenies() || x.test.situationOf(x.caller) != byRoleless {
		return false
	}
	switch x.call.(type) {
	case watchScript, *pb.WatchCreateRequest: // etcd refuses each watcher instead of the stream
		return x.eraseAllIf(true)
	default:
		return x.repeatAsAdminIf(true)
	}
}

func eraseEmptyRange(x *exchange) bool {
	if t := equivalentTxn(x.call); t != nil {
		return x.repeatAsAdminIf(x.onlyEtcdDenies() && !x.etcdPermits(t) && x.etcdPermits(withoutEmptyRanges(t)))
	}
	return x.eraseReasons(func(r *pb.WatchCreateRequest, ours, theirs string) bool {
		return isEmptyRange(r) && strings.Contains(ours, "range is empty") && strings.Contains(theirs, "permission denied")
	})
}

// eraseLostAccess accepts a watcher that has ended in the expected way, after the first of etcd's events.
func eraseLostAccess(x *exchange) bool {
	if x.lost == nil || len(x.ours.messages) == 0 || !proto.Equal(x.ours.messages[0], x.theirs.messages[0]) {
		return false
	}
	ended := strings.HasPrefix(x.ours.err, x.lost.err)
	if x.lost.err == "" {
		ended = strings.Contains(lastMessage[*pb.WatchResponse](x.ours).CancelReason, "permission denied")
	}
	ours, theirs := x.ours.events(), x.theirs.events()
	sameEvent := func(a, b *mvccpb.Event) bool { return proto.Equal(a, b) }
	return x.eraseAllIf(ended && slices.EqualFunc(ours, theirs[:min(len(ours), len(theirs))], sameEvent))
}

// eraseDuplicatePermission accepts that etcd lists a permission twice in the RoleGet that follows a grant.
func eraseDuplicatePermission(x *exchange) bool {
	d := x.test
	listed := lastMessage[*pb.AuthRoleGetResponse](x.theirs)
	if listed == nil || d.lastGrant == nil {
		return false
	}
	last := d.lastGrant
	i, _ := slices.BinarySearchFunc(listed.Perm, last.Perm, compareRanges)
	if i+1 >= len(listed.Perm) || compareRanges(listed.Perm[i+1], last.Perm) != 0 {
		return false
	}
	listed.Perm = slices.Replace(listed.Perm, i, i+2, last.Perm)
	d.exchange(revocationOf(last.Name, last.Perm))
	d.exchange(last)
	return true
}

func eraseUserName(x *exchange) bool {
	if r, logsIn := x.call.(*pb.AuthenticateRequest); logsIn {
		return x.eraseAllIf(len(r.Name) > 128 && !x.test.enabled && x.ours.err == loginFailed)
	}
	r, adds := x.call.(*pb.AuthUserAddRequest)
	if !adds || x.theirs.err != "" || !strings.HasPrefix(x.ours.err, refusedInput) {
		return false
	}
	if regexp.MustCompile(`^[ -~]{1,128}$`).MatchString(r.Name) && r.Name != "etcd:anonymous" {
		return false
	}
	x.repair(nil, &pb.AuthUserDeleteRequest{Name: r.Name})
	x.theirs = x.ours
	return true
}

func eraseRoleName(x *exchange) bool {
	const predefined = "arakoon:read"
	notFound := resultOf(rpctypes.ErrGRPCRoleNotFound).err
	switch r := x.call.(type) {
	case *pb.AuthRoleAddRequest:
		if strings.HasPrefix(r.Name, "arakoon:") && x.theirs.err == "" && strings.HasPrefix(x.ours.err, refusedInput) {
			x.repair(nil, &pb.AuthRoleDeleteRequest{Role: r.Name})
			return x.eraseAllIf(true)
		}
	case *pb.AuthUserGrantRoleRequest:
		if r.Role == predefined && x.theirs.err == notFound && x.ours.err == "" {
			x.repair(&pb.AuthUserRevokeRoleRequest{Name: r.User, Role: r.Role}, nil)
			if x.test.rightsOf(r.User).isRoot() { // the grant has replaced that role
				x.repair(&pb.AuthUserGrantRoleRequest{User: r.User, Role: rootName}, nil)
			}
			return x.eraseAllIf(true)
		}
	case *pb.AuthRoleGetRequest:
		return x.eraseAllIf(r.Role == predefined && x.theirs.err == notFound && x.ours.err == "")
	}
	return false
}

func erasePermissionType(x *exchange) bool {
	r, _ := x.call.(*pb.AuthRoleGrantPermissionRequest)
	_, known := authpb.Permission_Type_name[int32(r.GetPerm().GetPermType())]
	if known || !strings.HasPrefix(x.ours.err, refusedInput) || refusesAccess(x.theirs.err) {
		return false
	}
	x.repair(revocationOf(r.Name, r.Perm), revocationOf(r.Name, r.Perm))
	return x.eraseAllIf(true)
}

func eraseMalformedHash(x *exchange) bool {
	r, changes := x.call.(*pb.AuthUserChangePasswordRequest)
	if !changes || r.Password != "" || r.HashedPassword == "" || x.test.passwordOfHash(r.HashedPassword) != "" ||
		!strings.HasPrefix(x.ours.err, refusedInput) || refusesAccess(x.theirs.err) {
		return false
	}
	if x.theirs.err == "" { // etcd has stored a hash that no password matches
		x.repair(&pb.AuthUserChangePasswordRequest{Name: r.Name}, nil)
	}
	return x.eraseAllIf(true)
}
