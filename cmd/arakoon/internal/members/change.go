package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// repeatEvery is how often an order is given again until it is done.
const repeatEvery = 50 * time.Millisecond

// Changer changes the members of the cluster of a file.
type Changer struct {
	File          *config.Config
	MasterTimeout time.Duration     // how long the cluster may be without a master
	Progress      func(line string) // is called with what an order waits for

	known  *config.Config     // the nodes as last surveyed: those of File may all leave
	master *config.Node       // nil: to be found
	last   *client.Membership // the newest that was heard
}

// Prepare finds the master and checks the nodes that are to join. It changes nothing.
func (c *Changer) Prepare(ctx context.Context, newcomers []*config.Node) error {
	c.known = c.withoutNewcomers(ctx, newcomers)
	if err := c.findMaster(ctx); err != nil {
		return err
	}
	for _, n := range newcomers {
		if m := c.last.Find(n.Name); m != nil && m.Voter {
			continue // the master will say so
		}
		if err := c.checkNewcomer(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// withoutNewcomers returns the file without the newcomers, which may have founded a cluster of
// their own. If no other node answers it returns the whole file.
func (c *Changer) withoutNewcomers(ctx context.Context, newcomers []*config.Node) *config.Config {
	if len(newcomers) == 0 {
		return c.File
	}
	rest := *c.File
	rest.Nodes = slices.DeleteFunc(slices.Clone(rest.Nodes), func(n config.Node) bool { return slices.Contains(newcomers, c.File.Node(n.Name)) })
	if _, err := RunSurvey(ctx, &rest).Best(); errors.Is(err, client.ErrUnavailable) {
		return c.File
	}
	return &rest
}

// Members returns the membership as the master last told it.
func (c *Changer) Members() *client.Membership { return c.last }

// Warnings returns what is left to do about files.
func (c *Changer) Warnings(ctx context.Context) []string { return RunSurvey(ctx, c.File).Warnings() }

// findMaster returns when a master has told of the members.
func (c *Changer) findMaster(ctx context.Context) error {
	if c.master != nil {
		if m := ask(ctx, c.File, c.master).membership; m != nil && leads(m) && m.Cluster == c.last.Cluster {
			c.last = m
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.MasterTimeout)
	defer cancel()
	err := c.survey(ctx)
	for (errors.Is(err, client.ErrNoMaster) || errors.Is(err, client.ErrUnavailable)) && pause(ctx) == nil {
		if next := c.survey(ctx); next == nil || !expired(ctx) { // one that was cut short tells less
			err = next
		}
	}
	return err
}

// leads reports whether a node is master, though it may not serve yet.
func leads(m *client.Membership) bool { return m.Serving || m.Master == m.Source }

// survey looks for the master once.
func (c *Changer) survey(ctx context.Context) error {
	c.master = nil
	s := RunSurvey(ctx, c.known)
	best, err := s.Best()
	if err != nil {
		return err
	}
	c.last, c.known = best, s.Config()
	c.known.ClusterIncarnation = best.Cluster
	for i := range best.Members {
		if m := &best.Members[i]; m.Voter && errors.Is(s.answers[m.Name].err, ErrOldBuild) {
			return fmt.Errorf("%s: %w", m.Name, ErrOldBuild)
		}
	}
	if !leads(best) {
		return noMaster(best)
	}
	c.master = s.answers[best.Source].node
	if m := best.Find(best.Source); m != nil && c.master.AdminPort == 0 { // a client's file has none
		c.master = new(*c.master)
		c.master.AdminPort = m.AdminPort
		c.master.AdminIP = m.AdminIP
	}
	return nil
}

// noMaster says why there is none.
func noMaster(m *client.Membership) error {
	var without []string
	for i := range m.Members {
		if v := &m.Members[i]; v.Voter && !v.Votes {
			without = append(without, v.Name+": "+v.Note)
		}
	}
	if left := m.Voters - len(without); left < m.Needed {
		return fmt.Errorf("%w: %d of %d vote (%s), and a change of members needs %d: bring back those that are missing",
			client.ErrNoMaster, left, m.Voters, strings.Join(without, ", "), m.Needed)
	}
	return fmt.Errorf("%w, and only a master changes the members", client.ErrNoMaster)
}

// Do gives an order to whichever node is master, until it is done or refused. If it gives up on
// an order that may have been taken, the error is an *Unfinished.
func (c *Changer) Do(ctx context.Context, o core.MemberRequest) error {
	if err := checkIsMember(&o, c.last); err != nil {
		return err
	}
	o.Repeated = underWay(&o, c.last)
	run := &attempt{order: o, lastAnswerAt: time.Now()}
	for {
		done, err := c.try(ctx, run)
		if err == nil && !done {
			err = pause(ctx)
		}
		switch {
		case done:
			return nil
		case err == nil:
		case run.order.Repeated && !errors.As(err, new(refusal)):
			return &Unfinished{run.order, run.waitingFor, err}
		default:
			return err
		}
	}
}

// checkIsMember refuses an order about a node that is no member. The master reports a repeated
// removal of an unknown name as done, so after a typo the operator would switch off a voter.
func checkIsMember(o *core.MemberRequest, ms *client.Membership) error {
	switch name := o.Node.Name; {
	case o.Op == core.MemberOpReplace && ms.Find(o.Old) == nil:
		return refusal(o.Old + " is no member. Next: arakoon member ls")
	case o.Op == core.MemberOpRemove && ms.Find(name) == nil:
		return refusal(name + " is no member. Next: arakoon member ls")
	case o.Op == core.MemberOpPromote && ms.Find(name) == nil:
		return refusal(name + " is no member. Next: arakoon member add " + name)
	}
	return nil
}

// attempt is an order on its way.
type attempt struct {
	order        core.MemberRequest
	waitingFor   string    // for what, as last heard
	lastAnswerAt time.Time // when a master last answered it
	seenInLog    bool      // the log was seen to have it
	done         bool      // a master has said so
}

// refusal ends an order for good. It names cause and next command.
type refusal string

func (r refusal) Error() string { return string(r) }

// try posts the order once. The order is done when the master has said so and its membership, which
// lags a little, shows it too.
func (c *Changer) try(ctx context.Context, a *attempt) (done bool, err error) {
	if err := c.findMaster(ctx); err != nil {
		return false, err
	}
	if a.done && inForce(&a.order, c.last) {
		return true, nil
	}
	if a.seenInLog && c.last.Serving && !underWay(&a.order, c.last) && !inForce(&a.order, c.last) { // repeating it would undo the other command
		return false, refusal("another command has taken the change back. Next: arakoon member ls")
	}
	a.seenInLog = a.seenInLog || underWay(&a.order, c.last)
	state, err := c.post(ctx, &a.order)
	if err == nil {
		a.done = state.Done
		a.order.Repeated = true
		c.reportWaiting(a, state.Waiting)
		return false, nil
	}
	return c.onPostError(a, err)
}

// onPostError decides what becomes of an order that the master's admin port didn't take.
func (c *Changer) onPostError(a *attempt, err error) (done bool, _ error) {
	var said *adminclient.Refusal
	switch {
	case errors.Is(err, adminclient.ErrOwnMachine), errors.Is(err, adminclient.ErrNone):
		return c.watch(a, err)
	case errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrTLS):
		return false, err
	case !errors.As(err, &said):
		a.order.Repeated = a.order.Repeated || !unsent(err)
	case said.Status == http.StatusServiceUnavailable: // it stops, and may have taken it
		a.order.Repeated = true
	case said.Reason != core.ReasonNotMaster.String():
		return false, refusal(said.Text)
	}
	if time.Since(a.lastAnswerAt) > c.MasterTimeout {
		return false, err
	}
	return false, nil
}

// watch follows an order through the client port when the master's admin port is out of reach. That
// is usual after a master has replaced itself: by default the new master's admin port is open to
// its own machine only.
func (c *Changer) watch(a *attempt, closed error) (done bool, err error) {
	o, m := &a.order, c.last.Find(a.order.Node.Name)
	switch {
	case o.Repeated && inForce(o, c.last) && c.last.Serving && (m == nil || m.Voter == m.Votes):
		return true, nil
	case o.Repeated && (!c.last.Serving || underWay(o, c.last) || inForce(o, c.last)):
		if m != nil {
			c.reportWaiting(a, m.Note)
		}
		return false, nil
	}
	return false, fmt.Errorf("the order is for the master: %w", closed)
}

func (c *Changer) reportWaiting(a *attempt, what string) {
	a.lastAnswerAt = time.Now()
	if what != "" {
		name := a.order.Node.Name + ": "
		a.waitingFor = strings.TrimPrefix(what, name)
		c.Progress(name + a.waitingFor)
	}
}

func (c *Changer) post(ctx context.Context, o *core.MemberRequest) (state admin.OrderState, err error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout) // a master that hangs will be replaced
	defer cancel()
	body, err := adminclient.Ask(ctx, c.File, http.MethodPost, c.master, admin.OrderPath(o))
	if err == nil {
		err = json.Unmarshal(body, &state)
	}
	return state, err
}

// unsent reports whether a request failed before it had a connection.
func unsent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// expired reports whether the context has ended, or is about to: a socket's deadline may come first.
func expired(ctx context.Context) bool {
	end, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(end)
}

func pause(ctx context.Context) error {
	select {
	case <-time.After(repeatEvery):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
