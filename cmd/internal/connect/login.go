package connect

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// login holds the token that a command has obtained with --user. The native protocol has no passwords, so the command
// logs in on the etcd port. It is safe for concurrent use.
type login struct {
	ctx       context.Context // ends with the command
	app       *term.App
	dialer    certs.Dialer
	addresses []string
	token     atomic.Value // a string, which is empty while access control is off

	mu      sync.Mutex
	triedAt time.Time
}

const (
	// renewalPeriod is the age at which a token is replaced before a new connection is opened. A node that has not seen
	// the token in use would refuse it after its lifetime, which is five minutes by default.
	renewalPeriod = 10 * time.Second
	// refreshPeriod is the age at which a token is replaced in any case. A watch then has a valid token when it
	// reconnects, which is often while there is no master to log in with.
	refreshPeriod = 2 * renewalPeriod
	// loginGracePeriod is how long a login may delay the attempt at the next address, or a new connection. It is shorter
	// than members.SurveyTimeout, so that a slow login does not make a healthy node appear to be down.
	loginGracePeriod = 500 * time.Millisecond
	// outageGracePeriod is how long a command for an outage waits for a login with a master. It is also how long that
	// command waits for the other nodes once one has responded to a local login.
	outageGracePeriod = 2 * time.Second
)

// logIn logs in as the user in --user, and makes cfg present the token. A command that loads its configuration
// repeatedly logs in only the first time, so that it continues without a master.
func logIn(a *term.App, cfg *config.Config) error {
	cfg.Login = a.Login
	if a.Login != nil {
		return nil
	}
	ctx := cmp.Or(a.Ctx, context.Background())
	if !strings.Contains(a.Flags.User, ":") {
		if !a.CanPrompt() {
			return term.UsageErrorf("--user: there is no terminal to prompt for the password: set %s to NAME:PASSWORD", term.EnvUser)
		}
		password, err := a.PromptSecret(ctx, "Password of "+a.Flags.User+": ")
		if err != nil {
			return err
		}
		a.Flags.User += ":" + password
	}
	dialer, err := cfg.ClientDialer()
	if err != nil {
		return err
	}
	l := &login{ctx: ctx, app: a, dialer: dialer, addresses: slices.Clone(cfg.Endpoints), triedAt: time.Now()}
	for _, n := range cfg.Nodes {
		l.addresses = append(l.addresses, address.Join(n.IPs, cmp.Or(n.EtcdPort, n.ClientPort))...)
	}
	if err := l.renew(); err != nil {
		return err
	}
	a.Login = l.currentToken
	cfg.Login = a.Login
	go l.refresh()
	return nil
}

func (l *login) refresh() {
	for {
		select {
		case <-time.After(refreshPeriod):
			l.currentToken()
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *login) currentToken() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.triedAt) > renewalPeriod {
		l.triedAt = time.Now()
		wait, done := context.WithTimeout(l.ctx, loginGracePeriod)
		go func() {
			defer done()
			_ = l.renew() // the previous token may still be valid, and otherwise the request is denied
		}()
		<-wait.Done()
	}
	token, _ := l.token.Load().(string)
	return token
}

// renew obtains a new token. A command for an outage resorts to a local login, unless it already has a better token.
func (l *login) renew() error {
	token, _ := l.token.Load().(string)
	if !l.app.ForOutage || token != "" && !auth.IsLocalToken(token) {
		return l.logInWithMaster(l.app.Flags.Timeout)
	}
	err := l.logInWithMaster(min(outageGracePeriod, l.app.Flags.Timeout))
	if err == nil || errors.Is(err, client.ErrDenied) {
		return err
	}
	return l.logInLocally()
}

// logInWithMaster tries the addresses until one has accepted or refused the password. It starts the next attempt when
// one has failed or is slow, because a stalled node would otherwise delay every command.
func (l *login) logInWithMaster(timeout time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	results := make(chan error, len(l.addresses))
	for started, failed := 0, 0; failed < len(l.addresses); {
		if started < len(l.addresses) {
			address := l.addresses[started]
			go func() {
				token, err := l.authenticate(ctx, address, "")
				if err == nil {
					l.token.Store(token)
				}
				results <- err
			}()
			started++
		}
		select {
		case err = <-results:
			if err == nil || errors.Is(err, client.ErrDenied) {
				return err
			}
			failed++
		case <-time.After(loginGracePeriod):
		}
	}
	return term.ExitErrorf(term.ExitUnavailable, "--user: cannot log in: %v. Next: check with arakoon status that the "+
		"cluster has a master and an etcd port, or use a certificate or a token, which need neither", err)
}

// logInLocally presents the password to every node, which verifies it against its own copy of the users (see
// auth.LocalLogins). Those copies may differ, so a refusal counts only if no node accepts the password. It is no error
// if no node can be reached, because the command can report that or may even require it.
func (l *login) logInLocally() error {
	ctx, cancel := context.WithTimeout(l.ctx, l.app.Flags.Timeout)
	defer cancel()
	name, _, _ := strings.Cut(l.app.Flags.User, ":")
	token := auth.LocalToken(auth.StoredName(name), rand.Text())
	var accepted atomic.Bool
	failures := make([]error, len(l.addresses))
	var attempts sync.WaitGroup
	for i, address := range l.addresses {
		attempts.Go(func() {
			var result string
			result, failures[i] = l.authenticate(ctx, address, token)
			if result == token {
				accepted.Store(true)
			}
			if failures[i] == nil || isRefusal(failures[i]) {
				time.AfterFunc(outageGracePeriod, cancel)
			}
		})
	}
	attempts.Wait()
	if accepted.Load() {
		l.token.Store(token)
	} else if i := slices.IndexFunc(failures, isRefusal); i >= 0 {
		return failures[i]
	}
	return nil
}

// isRefusal reports whether a login has failed although the node has responded.
func isRefusal(err error) bool {
	dial, isNetwork := errors.AsType[*net.OpError](err)
	abandoned := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return err != nil && !abandoned && (!isNetwork || dial.Op != "dial")
}

// authenticate logs in at one address, and returns the token, which is empty while access control is off. The login is
// local unless localToken is empty.
func (l *login) authenticate(ctx context.Context, address, localToken string) (token string, err error) {
	name, password, _ := strings.Cut(l.app.Flags.User, ":")
	body, _ := json.Marshal(map[string]string{"name": name, "password": password}) // strings are always encodable
	// The dialer performs the TLS handshake, and every node accepts this host name.
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/v3/auth/authenticate", bytes.NewReader(body))
	if localToken != "" {
		request.Header.Set("Authorization", localToken)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return l.dialer.DialUnnamed(ctx, address) }
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", certs.Explain(err)
	}
	defer func() { _ = response.Body.Close() }() // only read
	var result struct{ Token, Message string }
	switch err := json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&result); {
	case err != nil:
		return "", fmt.Errorf("%s is not an etcd port that admits this client (%s)", address, response.Status)
	case strings.Contains(result.Message, "authentication failed"):
		return "", remedy.Wrap(fmt.Errorf("--user: %w: the name %s or its password is wrong", client.ErrDenied, name),
			remedy.Do("correct it, or have an admin set the password"))
	case result.Token == "" && !strings.Contains(result.Message, "authentication is not enabled"):
		return "", fmt.Errorf("%s: %s", address, result.Message)
	}
	return result.Token, nil
}
