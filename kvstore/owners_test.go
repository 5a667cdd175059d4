package kvstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
)

func writeRole(user, prefix string) command.GrantRole {
	return command.GrantRole{User: user, Grant: command.Grant{Role: command.RoleWrite, Prefix: prefix}}
}

// addTenants enables the MVCC store and adds the admin root, alice with write on "a", bob with
// write on "b", both with write on these two prefixes, and idle without a role.
func addTenants(t *testing.T, s *Store) *Store {
	addUsers(t, s)
	require.Zero(t, applyAs(s, "root", enableRevisions, command.AddUser{Name: "idle"}, command.AddUser{Name: "bob"}, writeRole("bob", "b"),
		command.AddUser{Name: "both"}, writeRole("both", "a"), writeRole("both", "b")))
	return s
}

func storeWithOwners(t *testing.T) *Store { return addTenants(t, New(Options{})) }

// storeWithUnownedLease is like storeWithOwners, but lease 1 was granted before there were users.
func storeWithUnownedLease(t *testing.T) *Store {
	s := New(Options{})
	applyValue(s, updatesValue(enableRevisions, envelope(mvcc.Grant{ID: 1})))
	return addTenants(t, s)
}

func executeAs(s *Store, user string, request mvcc.Request) error {
	u := command.UpdateAs{User: user, Update: envelope(request)}
	result, err := MVCCResultOf(applyValue(s, updatesValue(u))[0])
	if err != nil {
		return err
	}
	return result.Err()
}

func isDenial(err error) bool { return policyOutcome(err).Code == command.CodeDenied }

func ownersOf(t *testing.T, s *Store) []command.LeaseOwner {
	owners, err := command.DecodeLeaseOwners(view(s).Query(command.QueryAs{User: "root", Query: command.ListLeaseOwners{}}).Value)
	require.NoError(t, err)
	return owners
}

// requireOwnersCounted checks the stored number of leases of each owner against the leases.
func requireOwnersCounted(t *testing.T, r mvcc.Reader) {
	owned := map[string]int64{}
	require.NoError(t, mvcc.EachLease(r, func(l mvcc.Lease) bool {
		owned[l.Owner]++
		return true
	}))
	delete(owned, "")
	counted := map[string]int64{}
	require.NoError(t, mvcc.EachOwner(r, func(owner string, leases int64) bool {
		counted[owner] = leases
		return true
	}))
	require.Equal(t, owned, counted)
}

func TestOwners_DecideWhoMayUseALease(t *testing.T) {
	ownKey := map[string]string{"root": "r", "alice": "a-new", "bob": "b-new", "both": "a-new", "idle": "a-new", "unknown": "a-new"}
	for _, c := range []struct {
		owned       bool // whether bob owns the lease
		keys        []string
		use, revoke []string
	}{
		{true, nil, []string{"root", "bob"}, []string{"root", "bob"}},
		{true, []string{"b1", "b2"}, []string{"root", "bob", "both"}, []string{"root", "bob", "both"}},
		{true, []string{"a1", "b1"}, []string{"root", "bob", "both"}, []string{"root", "bob", "both"}},
		{true, []string{"a1", "b1", "c1"}, []string{"root", "bob"}, []string{"root", "bob"}},
		{true, []string{"a1"}, []string{"root", "alice", "both"}, []string{"root", "alice", "both"}},
		{false, nil, []string{"root", "alice", "bob", "both"}, []string{"root", "alice", "bob", "both"}},
		{false, []string{"b1"}, []string{"root", "bob", "both"}, []string{"root", "bob", "both"}},
		{false, []string{"a1", "b1"}, []string{"root", "alice", "bob", "both"}, []string{"root", "both"}},
	} {
		prepare := func() *Store {
			var s *Store
			if c.owned {
				s = storeWithOwners(t)
				require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 1}))
			} else {
				s = storeWithUnownedLease(t)
			}
			for _, key := range c.keys {
				require.NoError(t, executeAs(s, "root", mvcc.Put{Key: key, Lease: 1}))
			}
			return s
		}
		allowedTo := func(request func(user string) mvcc.Request) (users []string) {
			for user := range ownKey {
				s := prepare()
				checked := view(s).CheckMVCC(user, request(user))
				applied := executeAs(s, user, request(user))
				require.Equal(t, checked, applied)
				if !isDenial(applied) {
					users = append(users, user)
				}
			}
			return users
		}
		require.ElementsMatch(t, c.revoke, allowedTo(func(string) mvcc.Request { return mvcc.Revoke{ID: 1} }), "%+v", c)
		require.ElementsMatch(t, c.use, allowedTo(func(user string) mvcc.Request {
			return mvcc.Txn{Else: []mvcc.Request{mvcc.Put{Key: ownKey[user], Lease: 1}}}
		}), "%+v", c)
		var keepers []string
		for user := range ownKey {
			if _, err := view(prepare()).LeaseQuery(user, 1, true); err == nil {
				keepers = append(keepers, user)
			}
		}
		require.ElementsMatch(t, c.use, keepers, "%+v", c)
	}
}

func TestOwners_APutThatWasCheckedBeforeTheGrantIsDenied(t *testing.T) {
	s := storeWithOwners(t)
	put := mvcc.Put{Key: "a", Lease: 1}
	require.NoError(t, view(s).CheckMVCC("alice", put))
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 1}))
	require.True(t, isDenial(executeAs(s, "alice", put)))
}

func TestOwners_AKeepAliveThatWasCheckedBeforeTheGrantIsRejected(t *testing.T) {
	s := storeWithOwners(t)
	early, err := view(s).LeaseQuery("alice", 1, true)
	require.NoError(t, err)
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 1}))
	s.lessor.Observe(1)
	response, _, ready := s.lessor.Query(1, early.Encode())
	require.True(t, ready)
	require.True(t, lessor.DecodeStatus(response).Rejected)

	own, err := view(s).LeaseQuery("bob", 1, true)
	require.NoError(t, err)
	_, _, ready = s.lessor.Query(1, own.Encode())
	require.False(t, ready, "the first keep-alive is accepted and waits for the log")
}

func TestOwners_OnlyAUserWithARoleIsGrantedALease(t *testing.T) {
	s := storeWithUnownedLease(t)
	require.True(t, isDenial(executeAs(s, "unknown", mvcc.Grant{ID: 2})))
	require.True(t, isDenial(executeAs(s, "idle", mvcc.Grant{ID: 2})))
	require.Empty(t, ownersOf(t, s))
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 2}))
	require.Equal(t, []command.LeaseOwner{{User: "bob", Leases: 1}}, ownersOf(t, s))
}

func TestOwners_AClusterWithoutUsersRecordsNone(t *testing.T) {
	s := New(Options{})
	require.Zero(t, applyAs(s, "alice", enableRevisions))
	require.NoError(t, executeAs(s, "alice", mvcc.Grant{ID: 1}))
	require.Empty(t, ownersOf(t, s))
}

func TestOwners_AreKeptByPopulate(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	require.NoError(t, s.Populate(0, nil, func(to mvcc.Saver) error {
		return errors.Join(to.Revision(5), to.Lease(mvcc.Lease{ID: 1, TTL: 5, Owner: "bob"}))
	}))
	require.Equal(t, []command.LeaseOwner{{User: "bob", Leases: 1}}, ownersOf(t, reopened(t, s, d)))
}

func TestOwners_SurviveACheckpointAndASnapshot(t *testing.T) {
	from := addTenants(t, onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30}))
	require.NoError(t, executeAs(from, "bob", mvcc.Grant{ID: 1}))
	applyValue(from, core.CheckpointValue(1))
	settle(from)
	s := copyOf(t, from, from.Export().Manifest(), simdisk.NewMem(0))
	require.True(t, isDenial(executeAs(s, "alice", mvcc.Revoke{ID: 1})))
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 2}))
	require.Equal(t, []command.LeaseOwner{{User: "bob", Leases: 2}}, ownersOf(t, s))
}

func TestRevokeLeases_EndsTheLeasesOfARemovedUserInBatches(t *testing.T) {
	s := storeWithOwners(t)
	require.NoError(t, executeAs(s, "alice", mvcc.Grant{ID: 2}))
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 1}))
	require.NoError(t, executeAs(s, "bob", mvcc.Put{Key: "b", Lease: 1}))
	for range 1024 { // fixed, because logs of protocol version 6 must replay identically
		require.NoError(t, executeAs(s, "bob", mvcc.Grant{}))
	}
	revoke := command.RevokeLeases{User: "bob"}
	require.Equal(t, command.CodeDenied, applyAs(s, "both", revoke))
	require.Equal(t, command.CodeDenied, view(s).Query(command.QueryAs{User: "both", Query: command.ListLeaseOwners{}}).Code)
	require.Equal(t, command.CodeBadInput, applyAs(s, "root", command.RevokeLeases{}))
	require.Zero(t, applyAs(s, "root", command.RemoveUser{Name: "bob"}, revoke))
	require.Equal(t, []command.LeaseOwner{{User: "alice", Leases: 1}, {User: "bob", Leases: 1}}, ownersOf(t, s))
	require.Zero(t, applyAs(s, "root", revoke))
	require.Equal(t, []command.LeaseOwner{{User: "alice", Leases: 1}}, ownersOf(t, s))
	require.Empty(t, mvcc.Query(view(s).MVCC(), mvcc.Range{Span: mvcc.Span{Key: "b"}}, 1000).Entries)
}

func TestOwners_TheReserveSufficesForAllUsers(t *testing.T) {
	s := New(Options{})
	addUsers(t, s)
	before := s.Policy().Size()
	require.Zero(t, applyAs(s, "root", command.AddUser{Name: "x"}, writeRole("x", "")))
	mostUsers := auth.MaxBytes / (s.Policy().Size() - before)
	require.LessOrEqual(t, mostUsers*mvcc.GuaranteedLeases, mvcc.ReservedLeases)
	require.Equal(t, command.MaxUserNameBytes, mvcc.MaxOwnerBytes)
}

// countingReader counts the records that are read.
type countingReader struct {
	mvcc.Reader
	records int
}

func (r *countingReader) Get(key string) ([]byte, bool) {
	r.records++
	return r.Reader.Get(key)
}

func (r *countingReader) Ascend(from, to string, visit func(string, []byte) bool) {
	r.Reader.Ascend(from, to, func(key string, value []byte) bool {
		r.records++
		return visit(key, value)
	})
}

func TestAccess_ReadsFewRecordsHoweverManyKeysALeaseHas(t *testing.T) {
	s := storeWithUnownedLease(t)
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 2}))
	for id := int64(1); id <= 2; id++ {
		for i := range 300 {
			require.NoError(t, executeAs(s, "root", mvcc.Put{Key: fmt.Sprintf("%c%d-%d", 'a'+i%3, id, i), Lease: id}))
		}
	}
	for user, most := range map[string]int{"unknown": 0, "idle": 0, "alice": 5, "bob": 5, "both": 5, "root": 2} {
		for id := int64(1); id <= 2; id++ {
			for _, request := range []mvcc.Request{mvcc.Revoke{ID: id}, mvcc.GetLease{ID: id, Keys: true},
				mvcc.Put{Key: "a", Lease: id}, mvcc.Put{Key: "b", Lease: id}, mvcc.ListLeases{}} {
				r := &countingReader{Reader: view(s).MVCC()}
				err := mvccAccess{policy: s.Policy(), user: user, reader: r}.check(request)
				require.LessOrEqual(t, r.records, most, "%s: %+v", user, request)
				require.True(t, most > 0 || isDenial(err), "%s: %+v", user, request)
			}
		}
	}
}
