package model

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func (us users) revokes(name string, c command.Certificate) bool {
	return c.Issuers.Overlaps(command.Fingerprints(us.pinnedCAs.get(name).Bytes)) &&
		!c.Key.Overlaps(command.Fingerprints(us.pinned.get(name).Bytes))
}

func (us users) certificatesOf(name string) command.CertificateStatus {
	switch keys := us.pinned.get(name); {
	case !keys.Some:
		return command.AnyCertificate
	case len(keys.Bytes) == 0:
		return command.NoCertificate
	default:
		return command.PinnedCertificates
	}
}

// holdsCredential reports whether the credential in c is still that of the named user.
func (us users) holdsCredential(name string, c command.Authenticated) bool {
	return !us.revokes(name, c.Certificate) && (len(c.TokenHash) == 0 || slices.Equal(c.TokenHash, us.tokens.get(name).Bytes))
}

// changeAuthenticated is like change, with the rules for certificates and for the last admin's credentials.
func (us users) changeAuthenticated(caller string, c command.Authenticated) (users, command.Code) {
	var next users
	var code command.Code
	if set, ok := c.UserChange.(command.SetCertificates); ok {
		next, code = us.withCertificates(set, c.Authorities)
	} else {
		next, code = us.change(caller, c.UserChange)
	}
	if code != command.CodeOK {
		return us, code
	}
	if removal, ok := c.UserChange.(command.RemoveUser); ok && c.Authorities != "" && removal.Name != command.Anonymous {
		next = next.withPin(removal.Name, "", c.Authorities)
	}
	adminRemains := slices.ContainsFunc(next.tokens, func(p pair) bool {
		canConnect := p.key == caller || next.certificatesOf(p.key) != command.NoCertificate
		if len(c.TokenHash) > 0 {
			canConnect = p.value != ""
		}
		return canConnect && next.hasRole(p.key, command.RoleAdmin, "")
	})
	if next.revokes(caller, c.Certificate) || us.hasRole(caller, command.RoleAdmin, "") && !adminRemains {
		return us, command.CodeBadInput
	}
	return next, command.CodeOK
}

func (us users) withCertificates(c command.SetCertificates, authorities command.Fingerprints) (users, command.Code) {
	if c.Keys == "" {
		known := us.exists(c.User) || us.pinned.get(c.User).Some
		us.pinned = us.pinned.with(c.User, command.None)
		us.pinnedCAs = us.pinnedCAs.with(c.User, command.None)
		return us, unless(known, command.CodeNotFound)
	}
	if !us.exists(c.User) {
		return us, command.CodeNotFound
	}
	us.tokens = us.tokens.with(c.User, command.Some(nil))
	us.passwords = us.passwords.with(c.User, command.None)
	return us.withPin(c.User, c.Keys, authorities), unless(authorities != "" && c.User != command.Anonymous, command.CodeBadInput)
}

func (us users) withPin(name string, keys, authorities command.Fingerprints) users {
	us.pinned = us.pinned.with(name, command.Some([]byte(keys)))
	us.pinnedCAs = us.pinnedCAs.with(name, command.Some([]byte(authorities)))
	return us
}
