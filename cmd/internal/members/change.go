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

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// retryInterval is the interval at which a membership request is sent again until it completes.
const retryInterval = 50 * time.Millisecond

// Changer performs membership changes on the cluster that the configuration File describes. Call
// Prepare before Do. A Changer is not safe for concurrent use.
type Changer struct {
	File          *config.Config
	MasterTimeout time.Duration     // how long to wait for a master
	Progress      func(line string) // called with a message whenever the change has to wait

	// known is the configuration of the members that were most recently discovered. It is used
	// instead of File, because every node in File may be removed from the cluster.
	known  *config.Config
	master *config.Node            // nil if the master is unknown
	last   *clusterinfo.Membership // most recently received membership
}

// Prepare finds the master and verifies that the newcomers can join the cluster. It does not change
// the membership.
func (c *Changer) Prepare(ctx context.Context, newcomers []*config.Node) error {
	c.known = c.withoutNewcomers(ctx, newcomers)
	if err := c.findMaster(ctx); err != nil {
		return err
	}
	for _, n := range newcomers {
		if m := c.last.Find(n.Name); m != nil && m.Voter {
			// The node is already a voter, so it needs no check.
			continue
		}
		if err := c.checkNewcomer(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// withoutNewcomers returns the configuration without the joining nodes, because they may have
// bootstrapped a separate cluster. If none of the remaining nodes reports a membership, it returns
// the full configuration.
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

// Members returns the membership that the master most recently reported.
func (c *Changer) Members() *clusterinfo.Membership { return c.last }

// Warnings surveys the cluster and returns a warning for each configuration file that needs
// updating.
func (c *Changer) Warnings(ctx context.Context) []string { return RunSurvey(ctx, c.File).Warnings() }

// findMaster locates the master and fetches the membership from it. It retries for at most
// MasterTimeout.
func (c *Changer) findMaster(ctx context.Context) error {
	if c.master != nil {
		if m := queryNode(ctx, c.File, c.master).membership; m != nil && isMaster(m) && m.Cluster == c.last.Cluster {
			c.last = m
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.MasterTimeout)
	defer cancel()
	err := c.survey(ctx)
	for (errors.Is(err, client.ErrNoMaster) || errors.Is(err, client.ErrUnavailable)) && pause(ctx) == nil {
		// If the deadline interrupts an attempt, keep the previous error, which is more
		// informative.
		if next := c.survey(ctx); next == nil || !expired(ctx) {
			err = next
		}
	}
	return err
}

// isMaster reports whether the node that reported m is the master. It may not be serving yet.
func isMaster(m *clusterinfo.Membership) bool { return m.Serving || m.Master == m.Source }

// survey makes one attempt to find the master.
func (c *Changer) survey(ctx context.Context) error {
	c.master = nil
	s := RunSurvey(ctx, c.known)
	best, err := s.Best()
	if err != nil {
		return err
	}
	c.last = best
	c.known = s.Config()
	c.known.ClusterIncarnation = best.Cluster
	if !isMaster(best) {
		return noMaster(best)
	}
	c.master = s.responses[best.Source].node
	// A client's configuration file has no admin ports, so take the port from the membership.
	if m := best.Find(best.Source); m != nil && c.master.AdminPort == 0 {
		c.master = new(*c.master)
		c.master.AdminPort = m.AdminPort
		c.master.AdminIP = m.AdminIP
		c.master.EtcdPort = m.EtcdPort // with etcd's flags, it shows that the admin port is not on loopback
	}
	return nil
}

// noMaster returns an error that wraps client.ErrNoMaster. If there is no quorum, the error lists
// the missing voters.
func noMaster(m *clusterinfo.Membership) error {
	var without []string
	for i := range m.Members {
		if v := &m.Members[i]; v.Voter && !v.Votes {
			without = append(without, v.Name+": "+v.Note)
		}
	}
	if left := m.Voters - len(without); left < m.Needed {
		return fmt.Errorf("%w: only %d of %d voters are available (%s), but a membership change requires %d. "+
			"Next: bring back the missing voters, or repair the connections to those that are running. "+
			"If their disks are lost, stop a surviving node and run arakoon cluster recover on it",
			client.ErrNoMaster, left, m.Voters, strings.Join(without, ", "), m.Needed)
	}
	return fmt.Errorf("cannot change the membership: %w", client.ErrNoMaster)
}

// Do sends a membership request to the current master, and repeats it until it completes or is
// rejected. If Do gives up on a request that the master may have accepted, the error is an
// *UnfinishedError.
func (c *Changer) Do(ctx context.Context, o core.MemberRequest) error {
	if err := checkIsMember(&o, c.last); err != nil {
		return err
	}
	o.Repeated = inProgress(&o, c.last)
	run := &attempt{request: o, lastResponseAt: time.Now()}
	for {
		done, err := c.try(ctx, run)
		if err == nil && !done {
			err = pause(ctx)
		}
		switch {
		case done:
			return nil
		case err == nil:
		case run.request.Repeated && !errors.As(err, new(rejection)):
			return &UnfinishedError{run.request, run.waitingFor, err}
		default:
			return err
		}
	}
}

// checkIsMember returns an error if the request names a node that is not a member. The master
// cannot detect this, because it treats a retried removal of an unknown node as successful. Without
// this check, a mistyped name could lead the operator to shut down a node that is still a voter.
func checkIsMember(o *core.MemberRequest, ms *clusterinfo.Membership) error {
	switch name := o.Node.Name; {
	case o.Op == core.MemberOpReplace && ms.Find(o.Old) == nil:
		return rejection(o.Old + " is not a member. Next: arakoon status")
	case o.Op == core.MemberOpRemove && ms.Find(name) == nil:
		return rejection(name + " is not a member. Next: arakoon status")
	case o.Op == core.MemberOpPromote && ms.Find(name) == nil:
		return remedy.Wrap(rejection(name+" is not a member"), advice.AddMember(name))
	}
	return nil
}

// attempt tracks the progress of a membership request.
type attempt struct {
	request        core.MemberRequest
	waitingFor     string    // most recently reported reason for waiting
	lastResponseAt time.Time // time of the last response from a master
	seenInLog      bool      // the change has been observed in the log
	done           bool      // a master has reported the change as complete
}

// rejection is a permanent failure of a membership request. Its text includes the cause and the
// next step.
type rejection string

func (r rejection) Error() string { return string(r) }

// try sends the membership request once and reports whether it is complete. Completion requires
// both a successful response and that the master's membership shows the change, which can take
// slightly longer.
func (c *Changer) try(ctx context.Context, a *attempt) (done bool, err error) {
	if err := c.findMaster(ctx); err != nil {
		return false, err
	}
	if a.done && inEffect(&a.request, c.last) {
		return true, nil
	}
	// If the change has disappeared from the log, another command has cancelled it. Sending the
	// request again would undo that command.
	if a.seenInLog && c.last.Serving && !inProgress(&a.request, c.last) && !inEffect(&a.request, c.last) {
		return false, rejection("another command has cancelled the change. Next: arakoon status")
	}
	a.seenInLog = a.seenInLog || inProgress(&a.request, c.last)
	state, err := c.post(ctx, &a.request)
	if err == nil {
		a.done = state.Done
		a.request.Repeated = true
		c.reportWaiting(a, state.Waiting)
		return false, nil
	}
	return c.onPostError(a, err)
}

// onPostError handles a failed request to the master's admin port. It returns a nil error if the
// request is complete or should be retried.
func (c *Changer) onPostError(a *attempt, err error) (done bool, _ error) {
	var rejected *adminclient.StatusError
	switch {
	case errors.Is(err, adminclient.ErrLoopbackOnly), errors.Is(err, adminclient.ErrNoAdminPort):
		return c.watch(a, err)
	case errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrTLS):
		return false, err
	case !errors.As(err, &rejected):
		a.request.Repeated = a.request.Repeated || !unsent(err)
	case rejected.Status == http.StatusServiceUnavailable:
		// The master is shutting down and may have accepted the request.
		a.request.Repeated = true
	case rejected.Reason != core.ReasonNotMaster.String():
		return false, rejection(rejected.Text)
	}
	if time.Since(a.lastResponseAt) > c.MasterTimeout {
		return false, err
	}
	return false, nil
}

// watch follows the progress of an accepted membership request through the client port, for use
// when the master's admin port is unreachable. This is common after the old master has been
// replaced, because admin ports only accept local connections by default.
func (c *Changer) watch(a *attempt, closed error) (done bool, err error) {
	o := &a.request
	m := c.last.Find(a.request.Node.Name)
	switch {
	case o.Repeated && inEffect(o, c.last) && c.last.Serving && (m == nil || m.Voter == m.Votes):
		return true, nil
	case o.Repeated && (!c.last.Serving || inProgress(o, c.last) || inEffect(o, c.last)):
		if m != nil {
			c.reportWaiting(a, m.Note)
		}
		return false, nil
	}
	return false, fmt.Errorf("the request must be sent to the master: %w", closed)
}

func (c *Changer) reportWaiting(a *attempt, what string) {
	a.lastResponseAt = time.Now()
	if what != "" {
		name := a.request.Node.Name + ": "
		a.waitingFor = strings.TrimPrefix(what, name)
		c.Progress(name + a.waitingFor)
	}
}

func (c *Changer) post(ctx context.Context, o *core.MemberRequest) (state admin.RequestState, err error) {
	ctx, cancel := context.WithTimeout(ctx, SurveyTimeout) // a hung master will be replaced, so retry soon
	defer cancel()
	body, err := adminclient.Request(ctx, c.File, http.MethodPost, c.master, admin.MemberRequestPath(o))
	if err == nil {
		err = json.Unmarshal(body, &state)
	}
	return state, err
}

// unsent reports whether a request failed while connecting, and so cannot have reached the node.
func unsent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// expired reports whether ctx is done or its deadline has passed. A socket deadline may fire
// slightly before ctx.Err becomes non-nil.
func expired(ctx context.Context) bool {
	end, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(end)
}

func pause(ctx context.Context) error {
	select {
	case <-time.After(retryInterval):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
