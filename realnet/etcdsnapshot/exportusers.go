package etcdsnapshot

import (
	"cmp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// spareAdmin names an admin that is added to a snapshot if the certificates of all other admins are revoked. It has no
// password, so only the owner of the CA can become that user. A backup job must not fail because an admin's key was
// replaced.
const spareAdmin = "arakoon-snapshot-admin"

// smallBuckets holds entries by bucket and key.
type smallBuckets map[string]map[string][]byte

// exportPolicy returns the buckets that give each user the same access to the etcd key space as policy does, or less.
// Authentication stays enabled even if no user can log in, because the snapshot would otherwise admit everyone.
// Only Arakoon reads the complete policy in bucketPolicy.
//
// etcd needs the user root for its own tasks, but a missing one is not added. Any certificate with that name would
// then give access to everything.
func exportPolicy(policy *auth.Policy) smallBuckets {
	b := smallBuckets{bucketAuth: {}, bucketRoles: {}, bucketUsers: {}, bucketOmitted: {}}
	if policy != nil {
		// As in etcd, a restore keeps the passwords of etcd's users and ends their logins.
		b[bucketPolicy] = map[string][]byte{policyKey: policy.WithoutCompleteHashes().Encode()}
	}
	for _, name := range policy.Roles() {
		b.addRole(policy, name)
	}
	hasAdmin := false
	all := policy.Users(policy.Admin())
	for _, u := range policy.EtcdUsers() {
		i := slices.IndexFunc(all, func(native command.User) bool { return native.Name == command.StoredName(u.Name) })
		roles := b.addUser(policy, u, all[i])
		hasAdmin = hasAdmin || slices.Contains(roles, auth.Root)
	}
	b.omit(policy.HasUser(command.Anonymous), "the access of unauthenticated clients")
	if policy.Open() {
		return b
	}
	if !hasAdmin {
		name := spareAdmin
		for policy.HasUser(name) {
			name = "_" + name
		}
		b.add(bucketUsers, &authpb.User{Name: []byte(name), Roles: []string{auth.Root}})
		b.omit(true, "every admin, so a certificate with the name "+name+" takes that role")
	}
	b[bucketAuth][authEnabledKey] = []byte{1}
	return b
}

func (b smallBuckets) add(bucket string, m namedMessage) {
	// Only a string with invalid UTF-8 can fail. The roles of a user have come from a message, or consist of ASCII.
	b[bucket][string(m.GetName())], _ = proto.Marshal(m)
}

// addRole adds a role, and returns its name in the snapshot. A predefined role becomes an ordinary one, such as
// "arakoon-read:app/", because a restore refuses the reserved names. Leading underscores avoid the name of another role.
func (b smallBuckets) addRole(policy *auth.Policy, name string) string {
	permissions, err := policy.Permissions(name)
	if err != nil {
		return name // root, which need not exist
	}
	if _, predefined := auth.PredefinedRole(name); predefined && name != auth.Root {
		name = strings.Replace(name, ":", "-", 1)
		for slices.Contains(policy.Roles(), name) {
			name = "_" + name
		}
	}
	role := &authpb.Role{Name: []byte(name)}
	for _, p := range permissions {
		// etcd's lowest key is "\x00". It would sort an empty key after all others.
		role.KeyPermission = append(role.KeyPermission, &authpb.Permission{
			PermType: authpb.Permission_Type(p.Access - 1), Key: []byte(cmp.Or(p.Key, "\x00")), RangeEnd: []byte(p.End)})
	}
	b.add(bucketRoles, role)
	return name
}

// addUser adds a user with its predefined roles, and returns the names of all its roles in the snapshot. native
// describes the same user as u.
func (b smallBuckets) addUser(policy *auth.Policy, u auth.EtcdUser, native command.User) (roles []string) {
	b.omit(native.HasToken, "the token of "+u.Name)
	b.omit(native.HasPassword && u.Bcrypt == "", "the password of "+u.Name)
	b.omit(slices.ContainsFunc(native.Grants, administersPrefix), "the right of "+u.Name+" to grant roles")
	// etcd identifies a certificate by its name alone, so the holder of a revoked one would get the user's roles.
	revoked := native.Certificates != command.AnyCertificate
	b.omit(revoked, "all roles of "+u.Name+", who has revoked certificates")
	if !revoked {
		for _, name := range u.Roles {
			roles = append(roles, b.addRole(policy, name))
		}
	}
	slices.Sort(roles) // etcd finds root with a binary search
	b.add(bucketUsers, &authpb.User{Name: []byte(u.Name), Password: []byte(u.Bcrypt), Roles: roles,
		Options: &authpb.UserAddOptions{NoPassword: u.NoPassword}})
	return roles
}

func administersPrefix(g command.Grant) bool { return g.Role == command.RoleAdmin && g.Prefix != "" }

// omit adds a phrase to bucketOmitted if it applies.
func (b smallBuckets) omit(applies bool, phrase string) {
	if applies {
		b[bucketOmitted][phrase] = nil
	}
}
