package auth

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A pin restricts the certificates that are accepted for one name. It lists the keys that remain valid, because nobody
// knows all certificates that a CA has ever issued. A pin remains after its user is removed, so that adding the same
// name again does not make a revoked certificate valid.
type pin struct {
	name string
	keys command.Fingerprints // empty after the user was removed
	// authorities holds the CAs that were trusted when the pin was set, and is never empty. The pin
	// applies only to their certificates. Otherwise replacing the CA, or restoring a backup into a
	// cluster with another CA, would lock out every user with a pin, including the last admin.
	authorities command.Fingerprints
	// time is the time of the revocation in Unix seconds, or 0. If it is set, a later certificate is accepted too, so
	// that a CA can renew certificates automatically. Such a CA may also sign a stolen key again, so the field
	// revoked lists the keys that are known to have been in use before.
	time    int64
	revoked command.Fingerprints // empty if time is 0
}

func byName(p pin, name string) int { return strings.Compare(p.name, name) }

// pinOf returns the pin of a name, or the zero pin if it has none.
func (p *Policy) pinOf(name string) pin {
	if p == nil {
		return pin{}
	}
	if i, found := slices.BinarySearchFunc(p.pins, name, byName); found {
		return p.pins[i]
	}
	return pin{}
}

// Revokes reports whether c, which a trusted CA has issued for the given name, must be refused.
func (p *Policy) Revokes(name string, c command.Certificate) bool {
	pinned := p.pinOf(name)
	renewed := pinned.time != 0 && c.Issued > pinned.time && !pinned.revoked.Overlaps(c.Key)
	return pinned.authorities.Overlaps(c.Issuers) && !pinned.keys.Overlaps(c.Key) && !renewed
}

// LacksRevokedKey reports whether p refuses c, but would accept a new certificate for the same key. The node that has
// seen c must then propose a command.RevokeKey.
func (p *Policy) LacksRevokedKey(name string, c command.Certificate) bool {
	renewed := command.Certificate{Key: c.Key, Issuers: c.Issuers, Issued: math.MaxInt64}
	return c.Issued != 0 && p.Revokes(name, c) && !p.Revokes(name, renewed)
}

// revokeKey implements command.RevokeKey in a clone. It has no effect if the revocation has been ended meanwhile.
func (p *Policy) revokeKey(name string, key command.Fingerprints) {
	if pinned := p.pinOf(name); pinned.time != 0 {
		pinned.revoked = pinned.revoked.Union(key)
		p.setPin(pinned)
	}
}

// Unpinned returns a copy of p that accepts all certificates of the named user, or nil if p has no such
// user with pinned keys. A restore uses it, because the pinned key of that time may no longer exist.
func (p *Policy) Unpinned(name string) *Policy {
	if p.certificateStatus(name) != command.PinnedCertificates {
		return nil
	}
	next := p.clone()
	next.setPin(pin{name: name})
	return next.seal()
}

// SamePins reports whether neither policy is nil, and both revoke the same certificates.
func (p *Policy) SamePins(other *Policy) bool {
	return p != nil && other != nil && slices.Equal(p.pins, other.pins)
}

func (p *Policy) certificateStatus(name string) command.CertificateStatus {
	switch pinned := p.pinOf(name); {
	case pinned.authorities == "":
		return command.AnyCertificate
	case pinned.keys == "":
		return command.NoCertificate
	default:
		return command.PinnedCertificates
	}
}

// setPin replaces the pin of a name in a clone. If next has no authorities, the name is left without a pin.
func (p *Policy) setPin(next pin) {
	i, found := slices.BinarySearchFunc(p.pins, next.name, byName)
	if found {
		p.pins = slices.Delete(p.pins, i, i+1)
	}
	if next.authorities != "" {
		p.pins = slices.Insert(p.pins, i, next)
	}
}

// revokeCertificates revokes the certificates of a name in a clone, except for those with the given keys.
func (p *Policy) revokeCertificates(name string, keys command.Fingerprints, c command.Authenticated) {
	old := p.pinOf(name)
	next := pin{name: name, keys: keys, authorities: cmp.Or(c.Authorities, old.authorities)}
	if c.Time != 0 {
		next.time = max(c.Time, old.time) // a slow clock must not revive a certificate
		next.revoked = old.revoked.Union(old.keys)
	}
	p.setPin(next)
}

// setCertificates applies a command.SetCertificates to a clone. The argument set is that command, and c is
// its wrapper.
func (p *Policy) setCertificates(set command.SetCertificates, c command.Authenticated) error {
	switch u := p.find(set.User); {
	case set.Keys == "" && (u != nil || p.pinOf(set.User) != pin{}):
		p.setPin(pin{name: set.User})
	case u == nil:
		return unknownUser(set.User)
	case c.Authorities == "" || set.User == command.Anonymous:
		return badInput("%s does not authenticate with a certificate: this needs TLS and a named user", set.User)
	default:
		p.setUser(user{name: u.name, origin: u.origin, grants: u.grants, roles: u.roles})
		p.revokeCertificates(u.name, set.Keys, c)
	}
	return nil
}

// checkCredential returns an error if the credential with which caller sent c has been withdrawn.
//
// The node has checked the credential already, but c may have been in flight during the withdrawal. A
// thief who keeps sending changes would otherwise get a new token just after losing the stolen key.
func (p *Policy) checkCredential(caller string, c command.Authenticated) error {
	u := p.find(caller)
	if p.Revokes(caller, c.Certificate) || u != nil && len(c.TokenHash) > 0 && u.tokenHash != string(c.TokenHash) {
		return command.Errorf(command.CodeDenied, "the certificate or token of %s has been revoked", caller)
	}
	return nil
}

// checkLockout returns an error if c, which turns p into next, could leave the cluster without an admin
// who can connect. The only kind of credential that is known to work is the caller's own.
func (p *Policy) checkLockout(next *Policy, caller string, c command.Authenticated) error {
	kind := "certificate"
	canConnect := func(u *user) bool { return u.name == caller || next.certificateStatus(u.name) != command.NoCertificate }
	if len(c.TokenHash) > 0 {
		kind = "token"
		canConnect = func(u *user) bool { return u.tokenHash != "" }
	} else if c.Certificate.Key == "" {
		kind = "password"
		canConnect = func(u *user) bool { return u.passwordHash != "" }
	}
	canAdminister := func(u *user) bool { return u.isClusterAdmin() && canConnect(u) }
	switch {
	case next.Revokes(caller, c.Certificate):
		return badInput("%s cannot revoke the certificate with which it is connected: let another admin do it, "+
			"or first pin the old and the new certificate and connect with the new one", caller)
	case !p.Open() && p.find(caller).isClusterAdmin() && !slices.ContainsFunc(next.users, canAdminister):
		return badInput("%s is the last admin with a %s: first give another admin a %[2]s", c.Subject(), kind)
	default:
		return nil
	}
}
