package auth

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A pin restricts the certificates that are accepted for one name. It lists the keys that remain valid
// instead of the revoked ones, because nobody knows all certificates that a CA has ever issued. It
// outlives its user, so that adding the name again revives no certificate.
type pin struct {
	name string
	keys command.Fingerprints // empty after the user was removed
	// authorities holds the CAs that were trusted when the pin was set, and is never empty. The pin
	// applies only to their certificates. Otherwise replacing the CA, or restoring a backup into a
	// cluster with another CA, would lock out every user with a pin, including the last admin.
	authorities command.Fingerprints
}

func byName(p pin, name string) int { return strings.Compare(p.name, name) }

// pinOf returns the pin of a name, or the zero pin if it has none.
func (p *Policy) pinOf(name string) pin {
	if p.Open() {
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
	return pinned.authorities.Overlaps(c.Issuers) && !pinned.keys.Overlaps(c.Key)
}

// Unpinned returns a copy of p that accepts all certificates of the named user, or nil if p has no such
// user with pinned keys. A restore uses it, because the pinned key of that time may no longer exist.
func (p *Policy) Unpinned(name string) *Policy {
	if p.certificateStatus(name) != command.PinnedCertificates {
		return nil
	}
	return p.withPin(pin{name: name})
}

// SamePins reports whether both policies have users and revoke the same certificates.
func (p *Policy) SamePins(other *Policy) bool {
	return !p.Open() && !other.Open() && slices.Equal(p.pins, other.pins)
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

// withPin returns a copy of p in which next replaces the pin of its name. If next has no authorities,
// the name is left without a pin.
func (p *Policy) withPin(next pin) *Policy {
	pins := slices.Clone(p.pins)
	i, found := slices.BinarySearchFunc(pins, next.name, byName)
	if found {
		pins = slices.Delete(pins, i, i+1)
	}
	if next.authorities != "" {
		pins = slices.Insert(pins, i, next)
	}
	return &Policy{users: p.users, pins: pins}
}

// withCertificates returns the policy after c, on a node that trusts the given CAs.
func (p *Policy) withCertificates(c command.SetCertificates, authorities command.Fingerprints) (*Policy, error) {
	u := p.find(c.User)
	switch {
	case c.Keys == "" && (u != nil || p.pinOf(c.User) != pin{}):
		return p.withPin(pin{name: c.User}), nil
	case u == nil:
		return nil, unknownUser(c.User)
	case authorities == "" || c.User == command.Anonymous:
		return nil, badInput("%s does not authenticate with a certificate: this needs TLS and a named user", c.User)
	default:
		next := p.with(c.User, newUser(c.User, credentials{}, u.grants))
		return next.withPin(pin{name: c.User, keys: c.Keys, authorities: authorities}), nil
	}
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
	if len(c.TokenHash) > 0 {
		kind = "token"
	}
	canAdminister := func(u *user) bool {
		if len(c.TokenHash) > 0 {
			return u.isClusterAdmin() && u.tokenHash != ""
		}
		return u.isClusterAdmin() && (u.name == caller || next.certificateStatus(u.name) != command.NoCertificate)
	}
	switch {
	case next.Revokes(caller, c.Certificate):
		return badInput("%s cannot revoke the certificate with which it is connected: let another admin do it, "+
			"or first pin the old and the new certificate and connect with the new one", caller)
	case p.find(caller).isClusterAdmin() && !slices.ContainsFunc(next.users, canAdminister):
		return badInput("%s is the last admin with a %s: first give another admin a %[2]s", c.Subject(), kind)
	default:
		return nil
	}
}
