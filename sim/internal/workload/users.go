package workload

import (
	"bytes"
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Admin is the name of the first user that clients create. Most user management requests are sent
// as this user.
const Admin = "u0"

// UserNames lists the users that clients create and act as.
var UserNames = [...]string{Admin, "u1", "u2", command.Anonymous, command.EtcdAnonymous, "root"}

// startEvery is the number of operations after which a client repeats its user setup, because the
// setup may have failed or been undone.
const startEvery = 30

// withUsers returns the next operation in a run with authenticated clients. Each client first
// creates its own user and grants it access, so that many of the later requests are permitted.
func (d *draw) withUsers() Operation {
	own := UserNames[(int(d.client)+1)%len(UserNames)]
	if step := d.setup(own, int(d.n-1)%startEvery); step != nil {
		return Operation{Update: step}.As(Admin)
	}
	if d.choose(choice.Identity{A: d.client, N: d.n}, choice.DecideUsers, choice.Odds{PPM: d.opts.Users, Outcomes: 1}) != 0 {
		caller := d.mostly(Admin)
		if d.below(2) == 1 {
			return Operation{Update: d.authCall()}.As(caller)
		}
		return d.withCredential(d.userOperation(caller)).As(caller)
	}
	return d.withLogin(d.operation().As(d.mostly([...]string{own, Admin}[d.below(2)])))
}

// setup returns step k of the setup of a client's own user, or nil after the last step. Every second client uses etcd's
// API. The others grant their user write access natively.
func (d *draw) setup(own string, k int) command.Update {
	if d.client%2 == 1 {
		return d.etcdSetup(own, k)
	}
	steps := [...]command.Update{command.AddUser{Name: Admin}, command.AddUser{Name: own},
		command.GrantRole{User: own, Grant: command.Grant{Role: command.RoleWrite, Prefix: "k"}}}
	if k >= len(steps) {
		return nil
	}
	return steps[k]
}

// withLogin makes a few updates name a certificate, or one of the passwords that credentialChange sets.
func (d *draw) withLogin(op Operation) Operation {
	signed, ok := op.Update.(command.UpdateAs)
	if !ok {
		return op
	}
	switch d.below(16) {
	case 1:
		signed.Password = command.FingerprintsOf(passwordHash(byte(1 + d.below(2))))
	case 2, 3, 4, 5:
		signed.Certificate = d.certificate()
	}
	op.Update = signed
	return op
}

// fingerprint returns one of n fingerprints, which stand for keys or for CAs.
func (d *draw) fingerprint(n int) command.Fingerprints {
	return command.FingerprintsOf([]byte{byte(d.below(n))})
}

// certificate returns a random certificate. Most are from the CA that the nodes trust. Their times lie before, at and
// after the times of the revocations of withCredential. The time 0 stands for protocol version 7.
func (d *draw) certificate() command.Certificate {
	c := command.Certificate{Key: d.fingerprint(2), Issuers: d.fingerprint(1), Issued: int64(d.below(4))}
	if d.below(4) == 1 {
		c.Issuers = d.fingerprint(2)
	}
	return c
}

// passwordHash returns a hash that consists of filler. It is invalid if filler is 0.
func passwordHash(filler byte) []byte {
	hash := bytes.Repeat([]byte{filler}, command.PasswordHashBytes)
	if filler > 0 {
		binary.LittleEndian.PutUint32(hash, command.PasswordIterations)
	}
	return hash
}

// As returns the operation wrapped with the name of the calling user, as the server does after
// authentication.
func (op Operation) As(user string) Operation {
	switch {
	case user == command.Anonymous:
	case op.Query != nil:
		op.Query = command.QueryAs{User: user, Query: op.Query}
	default:
		op.Update = command.UpdateAs{User: user, Update: op.Update}
	}
	return op
}

// mostly returns name, except that one call in four returns a random user.
func (d *draw) mostly(name string) string {
	if d.below(4) != 1 {
		return name
	}
	return d.user()
}

func (d *draw) user() string { return UserNames[d.below(len(UserNames))] }

// userOperation returns an operation that lists users or changes users, roles or credentials.
func (d *draw) userOperation(caller string) Operation {
	switch d.below(14) {
	case 0:
		return d.weaken(Operation{Query: command.ListUsers{}})
	case 1:
		// If the cluster has no users yet, this can make a user other than Admin the first user.
		return Operation{Update: command.AddUser{Name: caller}}
	case 2, 3:
		return Operation{Update: command.AddUser{Name: d.user()}}
	case 4:
		return Operation{Update: command.RemoveUser{Name: d.user()}}
	case 5:
		return Operation{Update: d.credentialChange(caller)}
	case 6, 7, 8: // this usually undoes the setup of the first client
		write := command.Grant{Role: command.RoleWrite, Prefix: "k"}
		return Operation{Update: command.RevokeRole{User: d.mostly(UserNames[1]), Grant: write}}
	case 9:
		return Operation{Update: command.RevokeRole{User: d.user(), Grant: d.grant()}}
	default:
		return Operation{Update: command.GrantRole{User: d.user(), Grant: d.grant()}}
	}
}

// withCredential wraps half of the changes to users as a node does, and turns some of those into changes of
// certificates. The others stand for the log entries of protocol version 6.
func (d *draw) withCredential(op Operation) Operation {
	change, ok := op.Update.(command.UserChange)
	if !ok || d.below(2) == 0 {
		return op
	}
	a := command.Authenticated{UserChange: change, Authorities: d.fingerprint(1), Time: int64(d.below(3))}
	switch d.below(8) {
	case 1:
		a.UserChange = command.SetCertificates{User: d.user()}
	case 2, 3:
		a.UserChange = command.SetCertificates{User: d.user(), Keys: d.fingerprint(2)}
	}
	switch d.below(6) {
	case 1:
		a.TokenHash = bytes.Repeat([]byte{byte(d.below(3))}, command.TokenHashBytes)
	case 2: // the caller has logged in with a password
	default:
		a.Certificate = d.certificate()
	}
	return Operation{Update: a}
}

// credentialChange returns a change that sets or removes a token or a password, or that adds a first
// user with a token. Half of the changes apply to the caller, and some of the hashes are invalid.
func (d *draw) credentialChange(caller string) command.UserChange {
	user := [...]string{caller, d.user()}[d.below(2)]
	filler := []byte{byte(d.below(3))}
	copies := d.below(2) // none removes the credential
	switch d.below(5) {
	case 0:
		return command.AddFirstUser{Name: user, TokenHash: bytes.Repeat(filler, copies*command.TokenHashBytes)}
	case 1, 2:
		return command.SetPassword{User: user, Hash: bytes.Repeat(passwordHash(filler[0]), copies)}
	default:
		return command.SetToken{User: user, Hash: bytes.Repeat(filler, copies*command.TokenHashBytes)}
	}
}

// grant returns a random role whose prefix is a single key, the common prefix of all workload keys,
// or empty.
func (d *draw) grant() command.Grant {
	key := d.key()
	return command.Grant{Role: command.RoleRead + command.Role(d.below(3)), Prefix: [...]string{key, key, "k", ""}[d.below(4)]}
}
