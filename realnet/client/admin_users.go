package client

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// AddUser creates a user without any roles. It has no effect if the user already exists.
//
// Adding the first user enables access control. That user must be the one named in the client's
// certificate, and receives the admin role on all keys. From then on, the cluster denies every
// read, update and admin command that is not permitted by a role. Informational commands such as
// [Admin.Ping] remain available to all clients.
func (a Admin) AddUser(ctx context.Context, name string) error {
	return a.changeUser(ctx, command.AddUser{Name: name})
}

// MaxTokenBytes is the maximum length of a token.
const MaxTokenBytes = wire.MaxToken

// AddFirstUser enables access control on a cluster whose client port does not use TLS. The user
// receives the admin role on all keys, and must set [Config.Token] to token from then on. The caller
// should generate the token with [rand.Text], and store it durably first. AddFirstUser returns
// [ErrRefused] if the cluster has users or TLS.
func (a Admin) AddFirstUser(ctx context.Context, name, token string) error {
	if token == "" || len(token) > MaxTokenBytes {
		return fmt.Errorf("%w: the token has %d bytes: use 1 to %d", ErrRefused, len(token), MaxTokenBytes)
	}
	hash := sha256.Sum256([]byte(token))
	return a.changeUser(ctx, command.AddFirstUser{Name: name, TokenHash: hash[:]})
}

// RemoveUser deletes a user, including the user's roles, token and password, and revokes the user's
// certificates. It returns [ErrRefused] if the user is the last one with the admin role on all keys, or if
// the client uses one of those certificates. The user's etcd leases remain until they expire or are revoked.
func (a Admin) RemoveUser(ctx context.Context, name string) error {
	return a.changeUser(ctx, command.RemoveUser{Name: name})
}

// GrantRole grants a user a role on a prefix, replacing any role that the user had on the same
// prefix. The grant applies to all later requests, including those on existing connections. It
// returns [ErrNotFound] if the user does not exist.
func (a Admin) GrantRole(ctx context.Context, user string, g clusterinfo.Grant) error {
	return a.changeUser(ctx, command.GrantRole{User: user, Grant: g})
}

// RevokeRole removes a grant from a user. It returns [ErrNotFound] unless the user has a grant with
// exactly this role and prefix.
func (a Admin) RevokeRole(ctx context.Context, user string, g clusterinfo.Grant) error {
	return a.changeUser(ctx, command.RevokeRole{User: user, Grant: g})
}

// NewToken generates a token with which the user can authenticate on the admin port, or on the client
// port without a certificate. It replaces any previous token. Only a hash of the token is sent to the
// cluster, so the token cannot be retrieved later.
func (a Admin) NewToken(ctx context.Context, user string) (token string, err error) {
	token = rand.Text()
	hash := sha256.Sum256([]byte(token))
	if err := a.changeUser(ctx, command.SetToken{User: user, Hash: hash[:]}); err != nil {
		return "", err
	}
	return token, nil
}

// RemoveToken revokes the user's token.
func (a Admin) RemoveToken(ctx context.Context, user string) error {
	return a.changeUser(ctx, command.SetToken{User: user})
}

// SetPassword sets the password with which the user logs in on the etcd port, and ends the user's
// earlier logins. The password must have 1 to 1,024 bytes. Only a salted hash of it is sent to the
// cluster. A user with any role can set its own password.
func (a Admin) SetPassword(ctx context.Context, user, password string) error {
	if password == "" || len(password) > command.MaxPasswordBytes {
		return fmt.Errorf("%w: the password has %d bytes: use 1 to %d", ErrRefused, len(password), command.MaxPasswordBytes)
	}
	var salt [command.SaltBytes]byte
	_, _ = rand.Read(salt[:]) // never fails
	hash := command.HashPassword(password, salt, command.PasswordIterations)
	return a.changeUser(ctx, command.SetPassword{User: user, Hash: hash[:]})
}

// RemovePassword removes the user's password, and ends the user's logins.
func (a Admin) RemovePassword(ctx context.Context, user string) error {
	return a.changeUser(ctx, command.SetPassword{User: user})
}

// PinCertificates revokes all certificates of a user, except for those with the same public key as first or
// one of others. It also removes the user's token and password. The revocation covers the CAs that the
// master trusts at present. It returns [ErrRefused] if it would revoke the client's own certificate.
func (a Admin) PinCertificates(ctx context.Context, user string, first *x509.Certificate, others ...*x509.Certificate) error {
	keys := command.FingerprintsOf(first.RawSubjectPublicKeyInfo)
	for _, c := range others {
		keys += command.FingerprintsOf(c.RawSubjectPublicKeyInfo)
	}
	return a.changeUser(ctx, command.SetCertificates{User: user, Keys: keys})
}

// UnpinCertificates makes all certificates of a user or a removed user valid again, including revoked ones.
func (a Admin) UnpinCertificates(ctx context.Context, user string) error {
	return a.changeUser(ctx, command.SetCertificates{User: user})
}

func (a Admin) changeUser(ctx context.Context, change command.UserChange) error {
	_, err := a.client.update(ctx, change, change.Subject())
	return err
}

// Users returns the users of the cluster, sorted by name. The list is empty if access control is
// not enabled. A caller with the admin role on all keys sees all users and grants. Any other caller
// sees its own user and the grants within the prefixes that it administers.
func (a Admin) Users(ctx context.Context, opts ...ReadOption) ([]clusterinfo.User, error) {
	reply, err := a.client.query(ctx, command.ListUsers{}, "", opts)
	if err != nil {
		return nil, err
	}
	return command.DecodeUsers(reply.Bytes)
}

// LeaseOwners returns the users that own etcd leases, sorted by name. The list includes users that
// have been removed. The caller must have the admin role on all keys.
func (a Admin) LeaseOwners(ctx context.Context, opts ...ReadOption) ([]clusterinfo.LeaseOwner, error) {
	reply, err := a.client.query(ctx, command.ListLeaseOwners{}, "", opts)
	if err != nil {
		return nil, err
	}
	return command.DecodeLeaseOwners(reply.Bytes)
}

// RevokeLeases revokes up to 1,024 of the etcd leases that a user owns, and deletes their keys. To
// revoke all of them, repeat the call until [Admin.LeaseOwners] no longer lists the user. The
// caller must have the admin role on all keys.
func (a Admin) RevokeLeases(ctx context.Context, user string) error {
	return a.changeUser(ctx, command.RevokeLeases{User: user})
}
