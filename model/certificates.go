package model

import (
	"slices"
	"strconv"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// revokes reports whether a certificate is refused for the given name.
func (us users) revokes(name string, c command.Certificate) bool {
	listed := func(table state, f command.Fingerprints) bool {
		return f.Overlaps(command.Fingerprints(table.get(name).Bytes))
	}
	if !listed(us.pinnedCAs, c.Issuers) || listed(us.pinned, c.Key) {
		return false
	}
	return !us.pinnedAt.get(name).Some || c.Issued <= us.revocationTime(name) || listed(us.revokedKeys, c.Key)
}

// revocationTime returns the time of the revocation for a name, or 0 if there is none.
func (us users) revocationTime(name string) int64 {
	seconds, _ := strconv.ParseInt(string(us.pinnedAt.get(name).Bytes), 10, 64) // 0 for a missing value
	return seconds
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

// holdsCredentials reports whether the certificate, password or token with which u was sent is still valid. That is
// required even while access control is off.
func (us users) holdsCredentials(u command.Update) bool {
	signed, _ := u.(command.UpdateAs)
	name, bare := command.Caller(u)
	change, _ := bare.(command.Authenticated)
	switch {
	case us.revokes(name, signed.Certificate) || us.revokes(name, change.Certificate):
		return false
	case signed.Password != "" && !us.hasPassword(name, signed.Password):
		return false
	default:
		return len(change.TokenHash) == 0 || !us.exists(name) || slices.Equal(change.TokenHash, us.tokens.get(name).Bytes)
	}
}

// changeAuthenticated is like change, with the rules for certificates and for the last admin's credentials.
func (us users) changeAuthenticated(caller string, c command.Authenticated) (users, command.Code) {
	var next users
	var code command.Code
	removal, removes := c.UserChange.(command.RemoveUser)
	if set, ok := c.UserChange.(command.SetCertificates); ok {
		next, code = us.withCertificates(set, c)
	} else {
		next, code = us.change(caller, c.UserChange)
	}
	if code != command.CodeOK {
		return us, code
	}
	if removes && removal.Name != command.Anonymous {
		next = us.without(removal.Name).withPin(removal.Name, "", c.Authorities, c.Time)
	}
	adminRemains := slices.ContainsFunc(next.tokens, func(p pair) bool {
		switch {
		case !next.isAdmin(p.key):
			return false
		case len(c.TokenHash) > 0:
			return p.value != ""
		case c.Certificate.Key != "":
			return p.key == caller || next.certificatesOf(p.key) != command.NoCertificate
		default:
			return next.passwords.get(p.key).Some
		}
	})
	if next.revokes(caller, c.Certificate) || us.enforced && us.isAdmin(caller) && !adminRemains {
		return us, command.CodeBadInput
	}
	return next, command.CodeOK
}

// withCertificates applies the change set, which c wraps.
func (us users) withCertificates(set command.SetCertificates, c command.Authenticated) (users, command.Code) {
	if set.Keys == "" {
		known := us.exists(set.User) || us.pinned.get(set.User).Some
		us.pinned = us.pinned.with(set.User, command.None)
		us.pinnedCAs = us.pinnedCAs.with(set.User, command.None)
		return us.withoutRevocationTime(set.User), unless(known, command.CodeNotFound)
	}
	if !us.exists(set.User) {
		return us, command.CodeNotFound
	}
	us.tokens = us.tokens.with(set.User, command.Some(nil))
	us = us.withoutPassword(set.User).withPin(set.User, set.Keys, c.Authorities, c.Time)
	return us, unless(c.Authorities != "" && set.User != command.Anonymous, command.CodeBadInput)
}

// withPin revokes the certificates of a name, except for those with the given keys. Without authorities, it applies to
// the CAs of the previous revocation, if any. A time other than 0 spares later certificates for new keys.
func (us users) withPin(name string, keys, authorities command.Fingerprints, time int64) users {
	if authorities != "" {
		us.pinnedCAs = us.pinnedCAs.with(name, command.Some([]byte(authorities)))
	}
	if !us.pinnedCAs.get(name).Some {
		return us
	}
	previousKeys := us.pinned.get(name).Bytes
	us.pinned = us.pinned.with(name, command.Some([]byte(keys)))
	if time == 0 {
		return us.withoutRevocationTime(name)
	}
	latest := max(time, us.revocationTime(name))
	us.pinnedAt = us.pinnedAt.with(name, command.Some(strconv.AppendInt(nil, latest, 10)))
	return us.withKeyRevoked(name, previousKeys)
}

func (us users) withoutRevocationTime(name string) users {
	us.pinnedAt = us.pinnedAt.with(name, command.None)
	us.revokedKeys = us.revokedKeys.with(name, command.None)
	return us
}

// withKeyRevoked refuses future certificates for the given keys, if the name has a revocation with a time.
func (us users) withKeyRevoked(name string, keys []byte) users {
	if us.pinnedAt.get(name).Some {
		us.revokedKeys = us.revokedKeys.with(name, command.Some(slices.Concat(us.revokedKeys.get(name).Bytes, keys)))
	}
	return us
}
