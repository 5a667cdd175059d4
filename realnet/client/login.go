package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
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
	"unicode/utf8"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// LoginConfig holds the settings of a [Login]. User, Password and Endpoints are required.
type LoginConfig struct {
	User, Password string
	// Endpoints lists the host:port addresses of etcd ports, because the native protocol has no
	// passwords. A node that runs with etcd's flags serves both protocols on the same port.
	Endpoints []string
	// TLS, TLSOptional and Dial have the same meaning as in [Config]. Without TLS, the password is
	// sent in plaintext.
	TLS         *tls.Config
	TLSOptional bool
	Dial        func(ctx context.Context, network, address string) (net.Conn, error)
	// Timeout limits the first login and each renewal. If zero, DefaultResponseTimeout is used.
	Timeout time.Duration
	// AllowLocal is for tools that diagnose an outage. If there is no master, each node then verifies
	// the password against its own copy of the users. The resulting token permits only the requests
	// for a diagnosis or a recovery. LogIn then succeeds even if it reaches no node.
	AllowLocal bool
}

// Login holds the token of a user who has logged in with a password. It renews the token before it expires,
// and when a node has rejected it in a call of a Client that has it as [Config.Login].
// Several Clients of one cluster may share a Login. It is safe for concurrent use.
type Login struct {
	cfg   LoginConfig
	ctx   context.Context // cancelled by Close
	stop  context.CancelFunc
	token atomic.Value // a string, which is empty while access control is off

	mu   sync.Mutex
	last *renewal // the most recent login, which may be in flight
}

// renewal is one login in the background.
type renewal struct {
	began time.Time
	done  chan struct{} // closed once err is final
	err   error
}

// wait reports whether the login has ended. It waits until the login has been in flight for limit, or ctx is done.
func (r *renewal) wait(ctx context.Context, limit time.Duration) (ended bool) {
	select {
	case <-r.done:
	case <-time.After(limit - time.Since(r.began)):
	case <-ctx.Done():
	}
	return r.ended()
}

func (r *renewal) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

const (
	// renewalPeriod is the age at which a token is replaced before a new connection is opened. A node that has not seen
	// the token in use would refuse it after its lifetime, which is five minutes by default.
	renewalPeriod = 10 * time.Second
	// refreshPeriod is the age at which a token is replaced in any case. A watch then has a valid token when it
	// reconnects. That often happens while there is no master, and so no login is possible.
	refreshPeriod = 2 * renewalPeriod
	// loginGracePeriod is how long a login may delay the attempt at the next address, or a new connection. It is shorter
	// than the timeout of a survey of the nodes, so that a slow login does not make a healthy node appear to be down.
	loginGracePeriod = 500 * time.Millisecond
	// failurePeriod is how long calls get the error of a failed login instead of starting another one. A busy program
	// with an outdated password would otherwise keep a node checking it.
	failurePeriod = time.Second
	// rejectedGracePeriod is how long a call waits for a login before it counts as a failed attempt.
	rejectedGracePeriod = 3 * time.Second
	// outageGracePeriod is how long a Login with AllowLocal waits for a login with a master. It is also how long it
	// waits for the other nodes once one has responded to a local login.
	outageGracePeriod = 2 * time.Second
)

// LogIn verifies a password with the cluster. Pass the result as [Config.Login], and call [Login.Close]
// when the Client is no longer needed. ctx limits only this call. If access control is off, LogIn accepts
// any password.
//
// It returns [ErrDenied] if the name or the password is wrong. Otherwise it tries every endpoint, and
// returns [ErrUnavailable] if one of them may accept a later attempt. If none will, it returns [ErrTLS], or
// [ErrRefused], for example because the endpoints are not etcd ports.
func LogIn(ctx context.Context, cfg LoginConfig) (*Login, error) {
	if len(cfg.Endpoints) == 0 {
		return nil, errors.New("arakoon: LoginConfig.Endpoints is empty")
	}
	if err := checkEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}
	// JSON would replace the invalid bytes, so that different passwords would become equal.
	if !utf8.ValidString(cfg.User) || !utf8.ValidString(cfg.Password) {
		return nil, errors.New("arakoon: the name or the password is not valid UTF-8. Next: change it, or use a token or a certificate")
	}
	if cfg.Timeout <= 0 {
		cfg.Timeout = DefaultResponseTimeout
	}
	l := &Login{cfg: cfg, last: &renewal{began: time.Now(), done: make(chan struct{})}}
	if err := l.renew(ctx); err != nil {
		return nil, err
	}
	close(l.last.done)
	l.ctx, l.stop = context.WithCancel(context.Background())
	go l.refresh()
	return l, nil
}

// Close stops the renewals. The last token remains valid until it expires.
func (l *Login) Close() { l.stop() }

func (l *Login) refresh() {
	for {
		select {
		case <-time.After(refreshPeriod):
			l.Token()
		case <-l.ctx.Done():
			return
		}
	}
}

// Token returns the token for a new connection. It waits for up to half a second if the token is due
// for renewal. If that fails, for example because the password has changed, it returns the previous
// token, and calls fail with [ErrDenied] once that is no longer valid.
func (l *Login) Token() string {
	l.mu.Lock()
	if time.Since(l.last.began) > renewalPeriod {
		l.startRenewal()
	}
	last := l.last
	l.mu.Unlock()
	last.wait(context.Background(), loginGracePeriod)
	return l.current()
}

func (l *Login) current() string {
	token, _ := l.token.Load().(string)
	return token
}

// passwordChangedText ends the denial of an update that was in flight when the password was set.
const passwordChangedText = "has changed since the login"

// rejectsToken reports whether a node has denied a call because of the token of its connection, and not because the
// user lacks a role. A token becomes invalid when the password is set, even to the same value. An empty one becomes
// insufficient when access control is turned on.
func rejectsToken(e *command.Error, token string) bool {
	return e != nil && e.Code == command.CodeDenied &&
		(token == "" || strings.HasSuffix(e.Message, wire.MsgUnknownToken) || strings.HasSuffix(e.Message, passwordChangedText))
}

// replace returns nil once another token than the rejected one is available, for which it logs in again if necessary.
// Otherwise it returns the error of that login, or errSameToken.
func (l *Login) replace(ctx context.Context, rejected string) error {
	l.mu.Lock()
	// A renewal stores its token before it ends, so the token must be read second.
	due := l.last.ended() && (l.last.err == nil || time.Since(l.last.began) > failurePeriod)
	if l.current() != rejected {
		l.mu.Unlock()
		return nil
	}
	if l.ctx.Err() != nil {
		l.mu.Unlock()
		return errSameToken
	}
	if due {
		l.startRenewal()
	}
	last := l.last
	l.mu.Unlock()

	switch ended := last.wait(ctx, rejectedGracePeriod); {
	case !ended:
		return l.failure(errNoResponse)
	case last.err != nil:
		return last.err
	case l.current() == rejected || command.IsLocalToken(l.current()):
		return errSameToken
	default:
		return nil
	}
}

// errSameToken means that a Login has no token with more rights than the rejected one.
var errSameToken = errors.New("no other token is available")

// startRenewal starts a login in the background. l.mu must be held.
func (l *Login) startRenewal() {
	r := &renewal{began: time.Now(), done: make(chan struct{})}
	l.last = r
	go func() {
		r.err = l.renew(l.ctx)
		close(r.done)
	}()
}

// renew obtains a new token. With AllowLocal it resorts to a local login, unless it already has a better token.
func (l *Login) renew(ctx context.Context) error {
	token := l.current()
	if !l.cfg.AllowLocal || token != "" && !command.IsLocalToken(token) {
		return l.logInWithMaster(ctx, l.cfg.Timeout)
	}
	err := l.logInWithMaster(ctx, min(outageGracePeriod, l.cfg.Timeout))
	if err == nil || errors.Is(err, ErrDenied) {
		return err
	}
	if err := l.logInLocally(ctx); err != nil || ctx.Err() == nil {
		return err
	}
	return l.failure(ctx.Err())
}

// logInWithMaster tries the addresses until one has accepted or refused the password. It starts the next attempt when
// one has failed or is slow, because a stalled node would otherwise delay every login.
func (l *Login) logInWithMaster(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	addresses := l.cfg.Endpoints
	results := make(chan error, len(addresses))
	var failures []error
	for started := 0; len(failures) < len(addresses); {
		if started < len(addresses) {
			address := addresses[started]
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
		case err := <-results:
			if err == nil || errors.Is(err, ErrDenied) {
				return err
			}
			failures = append(failures, err)
		case <-time.After(loginGracePeriod):
		}
	}
	if i := slices.IndexFunc(failures, Retryable); i >= 0 {
		return failures[i]
	}
	return failures[0]
}

// failure returns the error for a login that a later attempt may complete.
func (l *Login) failure(cause error) *Error {
	return &Error{Op: loginOp, Key: l.cfg.User, Err: ErrUnavailable, Cause: cause}
}

// failureAt returns the error for a connection to address that has failed.
func (l *Login) failureAt(address string, cause error) *Error {
	failure := l.failure(cause)
	failure.Endpoint = address
	switch {
	case isTLSMistake(cause):
		failure.Err = ErrTLS
	case strings.Contains(cause.Error(), "malformed HTTP"): // package net/http has no type for this error
		failure.Err = ErrRefused
		failure.Cause = fmt.Errorf("%s is not an etcd port, because it does not respond with HTTP", address)
	}
	return failure
}

// loginOp is Error.Op for a failed login.
const loginOp = "LOGIN"

// logInLocally presents the password to every node, which verifies it against its own copy of the users (see
// auth.LocalLogins). Those copies may differ, so a refusal counts only if no node accepts the password. It is no error
// if no node can be reached, because the caller can report that or may even require it.
func (l *Login) logInLocally(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	token := command.LocalToken(command.StoredName(l.cfg.User), rand.Text())
	var accepted atomic.Bool
	failures := make([]error, len(l.cfg.Endpoints))
	var attempts sync.WaitGroup
	for i, address := range l.cfg.Endpoints {
		attempts.Go(func() {
			var result string
			result, failures[i] = l.authenticate(ctx, address, token)
			if result == token {
				accepted.Store(true)
			}
			if failures[i] == nil || isLoginRefusal(failures[i]) {
				time.AfterFunc(outageGracePeriod, cancel)
			}
		})
	}
	attempts.Wait()
	if accepted.Load() {
		l.token.Store(token)
	} else if i := slices.IndexFunc(failures, isLoginRefusal); i >= 0 {
		return failures[i]
	}
	return nil
}

// isLoginRefusal reports whether a login has failed although the node has responded.
func isLoginRefusal(err error) bool {
	dial, isNetwork := errors.AsType[*net.OpError](err)
	abandoned := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return err != nil && !abandoned && (!isNetwork || dial.Op != "dial")
}

// authenticate logs in at one address, and returns the token, which is empty while access control is off. The login is
// local unless localToken is empty. Any error is an *Error.
func (l *Login) authenticate(ctx context.Context, address, localToken string) (token string, err error) {
	body, _ := json.Marshal(map[string]string{"name": l.cfg.User, "password": l.cfg.Password}) // strings are always encodable
	// The dialer performs the TLS handshake, and every node accepts this host name.
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/v3/auth/authenticate", bytes.NewReader(body))
	if localToken != "" {
		request.Header.Set("Authorization", localToken)
	}
	dialer := certs.Dialer{TLS: l.cfg.TLS, Optional: l.cfg.TLSOptional, Connect: l.cfg.Dial}
	dial := func(context.Context, string, string) (net.Conn, error) { return dialer.DialUnnamed(ctx, address) }
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", l.failureAt(address, certs.Explain(err))
	}
	defer func() { _ = response.Body.Close() }() // only read
	var result struct{ Token, Message string }
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	switch {
	case err != nil:
		return "", l.failureAt(address, err)
	case response.StatusCode == http.StatusUpgradeRequired:
		return "", l.failureAt(address, &certs.Error{Reason: certs.PeerUsesTLS})
	case json.Unmarshal(text, &result) != nil || result.Token == "" && result.Message == "":
		result.Message = fmt.Sprintf("this is not an etcd port that admits this client (%s)", response.Status)
	case strings.Contains(result.Message, "authentication failed"):
		return "", &Error{Op: loginOp, Key: l.cfg.User, Endpoint: address, Err: ErrDenied, Message: "the name or the password is wrong"}
	case result.Token != "" || strings.Contains(result.Message, "authentication is not enabled"):
		return result.Token, nil
	}
	failure := l.failure(fmt.Errorf("%s: %s", address, result.Message))
	if !isTemporaryStatus(response.StatusCode) {
		failure.Err = ErrRefused
	}
	return "", failure
}

// isTemporaryStatus reports whether a request that a node or a proxy has refused with this HTTP status may succeed later.
func isTemporaryStatus(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}
