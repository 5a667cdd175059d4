package client

import (
	"context"
	"crypto/rand"
	"crypto/sha256"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// The vocabulary of users.
type (
	// User is a name with its roles.
	User = command.User
	// Grant is a role on the keys with a prefix; on all keys if that is empty.
	Grant = command.Grant
)

// The roles. Each includes those before it.
const (
	RoleRead  = command.RoleRead
	RoleWrite = command.RoleWrite
	RoleAdmin = command.RoleAdmin
)

// AddUser adds a user without roles, unless it exists. The first user must be the client's own, by its
// certificate; it becomes admin on all keys, and from then on the cluster denies what no role allows.
func (c *Client) AddUser(ctx context.Context, name string) error {
	return c.changeUser(ctx, command.AddUser{Name: name})
}

// RemoveUser removes a user with its roles and its token. ErrRefused for the last admin on all keys.
func (c *Client) RemoveUser(ctx context.Context, name string) error {
	return c.changeUser(ctx, command.RemoveUser{Name: name})
}

// GrantRole gives a user a role on a prefix, in place of the one that it had on that prefix. It counts for
// every later request, also on connections that are open. ErrNotFound if there is no such user.
func (c *Client) GrantRole(ctx context.Context, user string, g Grant) error {
	return c.changeUser(ctx, command.GrantRole{User: user, Grant: g})
}

// RevokeRole takes a grant away. ErrNotFound unless the user has exactly this one.
func (c *Client) RevokeRole(ctx context.Context, user string, g Grant) error {
	return c.changeUser(ctx, command.RevokeRole{User: user, Grant: g})
}

// NewToken gives a user a token for the admin port, in place of the one that it had. Only its hash leaves
// this process, so nobody can tell the token again.
func (c *Client) NewToken(ctx context.Context, user string) (token string, err error) {
	token = rand.Text()
	hash := sha256.Sum256([]byte(token))
	if err := c.changeUser(ctx, command.SetToken{User: user, Hash: hash[:]}); err != nil {
		return "", err
	}
	return token, nil
}

// RemoveToken takes a user's token away.
func (c *Client) RemoveToken(ctx context.Context, user string) error {
	return c.changeUser(ctx, command.SetToken{User: user})
}

func (c *Client) changeUser(ctx context.Context, change command.UserChange) error {
	_, err := c.update(ctx, change, change.Subject())
	return err
}

// Users lists the users by name; none in a cluster that is open to all. An admin on all keys sees
// everything, any other user itself and the grants within the prefixes on which it is admin.
func (c *Client) Users(ctx context.Context, opts ...ReadOption) ([]User, error) {
	reply, err := c.query(ctx, command.ListUsers{}, "", opts)
	if err != nil {
		return nil, err
	}
	return command.DecodeUsers(reply.Bytes)
}
