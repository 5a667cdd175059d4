package etcdsnapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// This file builds Contents.Policy by making the calls that would create the same roles and users through etcd's API.
// The limits of a policy therefore apply after each step, which bounds the memory.

// maxAuthEntryBytes limits one encoded user or role. It leaves space for the parts that have no effect.
const maxAuthEntryBytes = 4 * auth.MaxBytes

// accessOf lists the types of permissions that allow something in etcd.
var accessOf = map[authpb.Permission_Type]command.Access{
	authpb.Permission_READ:      command.ReadAccess,
	authpb.Permission_WRITE:     command.WriteAccess,
	authpb.Permission_READWRITE: command.ReadWriteAccess,
}

// namedMessage is a user or a role.
type namedMessage interface {
	proto.Message
	GetName() []byte
}

// importEach decodes each entry of a bucket into m, and applies the changes that the function calls returns to the
// policy. The argument kind names the entries in errors.
func (s *Snapshot) importEach(bucket, kind string, m namedMessage, calls func() []command.AuthCall) error {
	return s.each(bucket, func(e element) error {
		if e.value.size > maxAuthEntryBytes {
			return overLimit("the %s %.140q has %d bytes, but all users and roles together may have only %d",
				kind, e.key, e.value.size, auth.MaxBytes)
		}
		value, err := s.db.read(e.value, 0)
		if err != nil {
			return err
		}
		if proto.Unmarshal(value, m) != nil || !bytes.Equal(m.GetName(), e.key) {
			return damaged("the entry of the %s %.140q is malformed", kind, e.key)
		}
		for _, call := range calls() {
			// Old versions of etcd stored permissions on an empty key or an empty range. These allow nothing.
			s.Policy, err = s.Policy.Apply(command.Anonymous, call)
			if err != nil && !errors.Is(err, auth.ErrInvalidChange) && s.OwnPolicy == nil {
				return overLimit("the %s %.140q cannot be kept: %v", kind, e.key, err)
			}
			// Up to version 3.4, each member chose its own salt, so the hashes of healthy members may differ.
			call.Bcrypt = ""
			s.Checksum = crc32.Update(s.Checksum, crc32.IEEETable, command.Encode(call))
		}
		return nil
	})
}

func (s *Snapshot) readRoles() error {
	var role authpb.Role
	return s.importEach(bucketRoles, "role", &role, func() []command.AuthCall { return roleCalls(&role) })
}

// roleCalls returns the calls that create a role. etcd can hold several permissions on the same range, and then allows
// their union. In a policy, a grant replaces the earlier grant on the same range, so each call includes the access of
// the earlier ones.
func roleCalls(role *authpb.Role) []command.AuthCall {
	calls := []command.AuthCall{{Op: command.RoleAdd, Role: string(role.Name)}}
	granted := map[command.Permission]command.Access{}
	for _, p := range role.KeyPermission {
		keys := command.Permission{Key: string(p.Key), End: string(p.RangeEnd)}
		if access := granted[keys] | accessOf[p.PermType]; access != granted[keys] {
			granted[keys] = access
			calls = append(calls, command.AuthCall{Op: command.RoleGrantPermission, Role: string(role.Name),
				Permission: command.Permission{Access: access, Key: keys.Key, End: keys.End}})
		}
	}
	return calls
}

func (s *Snapshot) readUsers() error {
	var user authpb.User
	return s.importEach(bucketUsers, "user", &user, func() []command.AuthCall { return userCalls(&user, s.Policy.Roles()) })
}

// userCalls returns the calls that create a user, given the roles that exist.
func userCalls(user *authpb.User, roles []string) []command.AuthCall {
	calls := []command.AuthCall{{Op: command.UserAdd, User: string(user.Name), NoPassword: user.Options.GetNoPassword()}}
	if _, err := bcrypt.Cost(user.Password); err == nil { // otherwise etcd accepts no password either
		calls[0].Bcrypt = string(user.Password)
	}
	for _, name := range user.Roles {
		// In etcd, root is the only role that has an effect even if it was never created. Granting any other
		// missing role could give the user a predefined one, such as "arakoon:admin:app/".
		if name == auth.Root || slices.Contains(roles, name) {
			calls = append(calls, command.AuthCall{Op: command.UserGrantRole, User: string(user.Name), Role: name})
		}
	}
	return calls
}

// readOwnPolicy reads the policy that a Writer has saved. A malformed one, or one from a later release, is ignored,
// because etcd's users and roles still allow a restore.
func (s *Snapshot) readOwnPolicy() error {
	return s.each(bucketPolicy, func(e element) error {
		if string(e.key) != policyKey || e.value.size > auth.MaxBytes {
			return nil
		}
		value, err := s.db.read(e.value, 0)
		s.OwnPolicy, _ = auth.Decode(value)
		return err
	})
}

// readAuthState reads whether etcd has authentication enabled, and drops OwnPolicy if it is outdated.
//
// etcd keeps bucketPolicy for as long as it runs on the restored database. The saved policy would therefore give back
// the access that an admin has revoked in etcd since the restore.
func (s *Snapshot) readAuthState() error {
	changed := false
	err := s.each(bucketAuth, func(e element) error {
		name := string(e.key)
		if name != authEnabledKey && name != authRevisionKey {
			return nil
		}
		value, err := s.db.readSmall(e)
		if name == authEnabledKey {
			s.enforced = bytes.Equal(value, []byte{1})
		} else {
			changed = len(value) != 8 || binary.BigEndian.Uint64(value) > 1
		}
		return err
	})
	if changed || s.enforced == s.OwnPolicy.Open() {
		s.OwnPolicy = nil
	}
	return err
}

// enforce turns access control on if etcd has authentication enabled. Unlike command.AuthEnable, it does not
// require the user root, which a snapshot from Arakoon may lack.
func (s *Snapshot) enforce() (err error) {
	if !s.enforced {
		return nil
	}
	s.Checksum = checksum(s.Checksum, 1)
	if s.Policy, err = s.Policy.WithAdmin(s.Policy.Admin()); err != nil && s.OwnPolicy == nil {
		return damaged("authentication is enabled, but no user has the role root")
	}
	return nil
}
