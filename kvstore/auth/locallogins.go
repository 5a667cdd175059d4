package auth

import (
	"crypto/sha256"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// An ordinary login needs a master, because the password may have been changed on the other nodes. An operator needs
// to log in most urgently when there is none. In a local login, a node therefore verifies the password against its
// own policy, which may be outdated, and the result permits only a diagnosis and the steps of a recovery.
//
// The client chooses the token, and logs in with it at each node. A token from Policy.Token would not work,
// because the nodes may have different hashes of the password, or only etcd's (see Policy.IncompleteHash).

// maxLocalLogins is the number of local logins that a node remembers for each user. It forgets the oldest first.
const maxLocalLogins = 64

// LocalLogins holds the local logins of one node. A restart forgets them. It is not safe for concurrent use.
type LocalLogins struct {
	Lifetime time.Duration // of a login, which its uses do not extend

	byUser map[string][]localLogin // oldest first
}

type localLogin struct {
	tokenHash [sha256.Size]byte
	password  storedPassword
	expiresAt time.Duration
}

// storedPassword holds both hashes of a password, so it changes whenever the password is set.
type storedPassword struct {
	hash     command.PasswordHash
	etcdHash string
}

func (p *Policy) storedPassword(user string) storedPassword {
	return storedPassword{p.PasswordHash(user), p.IncompleteHash(user)}
}

// Add records that the holder of token knows the password that p has for user. now is the time since the start of
// the node on a monotonic clock.
func (l *LocalLogins) Add(p *Policy, user, token string, now time.Duration) {
	if l.byUser == nil {
		l.byUser = map[string][]localLogin{}
	}
	login := localLogin{sha256.Sum256([]byte(token)), p.storedPassword(user), now + l.Lifetime}
	logins := append(l.byUser[user], login)
	l.byUser[user] = logins[max(0, len(logins)-maxLocalLogins):]
}

// UserOf returns the user who has logged in with token. It returns "" if there is none, if the login has expired, or if
// p has another password for that user.
func (l *LocalLogins) UserOf(p *Policy, token string, now time.Duration) string {
	user := command.UserOfLocalToken(token)
	hash := sha256.Sum256([]byte(token))
	isValid := func(login localLogin) bool {
		return login.tokenHash == hash && now < login.expiresAt && login.password == p.storedPassword(user)
	}
	if !slices.ContainsFunc(l.byUser[user], isValid) {
		return ""
	}
	return user
}
