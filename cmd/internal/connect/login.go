package connect

import (
	"bytes"
	"cmp"
	"context"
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

// renew tries the addresses until one has accepted or refused the password. It starts the next attempt when one has
// failed or is slow, because a stalled node would otherwise delay every command.
func (l *login) renew() (err error) {
	ctx, cancel := context.WithTimeout(l.ctx, l.app.Flags.Timeout)
	defer cancel()
	results := make(chan error, len(l.addresses))
	for started, failed := 0, 0; failed < len(l.addresses); {
		if started < len(l.addresses) {
			address := l.addresses[started]
			go func() { results <- l.renewAt(ctx, address) }()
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
	return term.ExitErrorf(term.ExitUnavailable, "--user: cannot log in: %v. Next: check that the cluster has a master "+
		"and an etcd port, or use a certificate or a token, which need neither", err)
}

func (l *login) renewAt(ctx context.Context, address string) error {
	name, password, _ := strings.Cut(l.app.Flags.User, ":")
	body, _ := json.Marshal(map[string]string{"name": name, "password": password}) // strings are always encodable
	// The dialer performs the TLS handshake, and every node accepts this host name.
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/v3/auth/authenticate", bytes.NewReader(body))
	dial := func(context.Context, string, string) (net.Conn, error) { return l.dialer.DialUnnamed(ctx, address) }
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return certs.Explain(err)
	}
	defer func() { _ = response.Body.Close() }() // only read
	var result struct{ Token, Message string }
	switch err := json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&result); {
	case err != nil:
		return fmt.Errorf("%s is not an etcd port that admits this client (%s)", address, response.Status)
	case strings.Contains(result.Message, "authentication failed"):
		return fmt.Errorf("--user: %w: the name %s or its password is wrong. Next: correct it, "+
			"or have an admin set the password", client.ErrDenied, name)
	case result.Token == "" && !strings.Contains(result.Message, "authentication is not enabled"):
		return fmt.Errorf("%s: %s", address, result.Message)
	}
	l.token.Store(result.Token)
	return nil
}
