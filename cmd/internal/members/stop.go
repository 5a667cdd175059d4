package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

// safeToStopInterval is the polling interval of WaitSafeToStop.
const safeToStopInterval = 200 * time.Millisecond

// errNodeRequired marks a failure that waiting cannot resolve. Its text is the next step for the
// operator.
var errNodeRequired = errors.New("restart the node when clients can tolerate the downtime")

// WaitSafeToStop waits until the named node can be stopped without making the cluster unavailable.
// It returns an error with the reason if ctx is done first, or if the cluster always requires the
// node. onlyMaster is the value of the "master" configuration option.
//
// It uses the client ports, because admin ports may only accept local connections.
func WaitSafeToStop(ctx context.Context, c *client.Client, name, onlyMaster string) error {
	q := &stopCheck{client: c, name: name, onlyMaster: onlyMaster}
	for why := q.check(ctx); why != nil; {
		if errors.Is(why, errNodeRequired) {
			return why
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%v. Next: run arakoon status, and try again when all nodes are healthy", why)
		case <-time.After(safeToStopInterval):
		}
		// If ctx interrupts a check, keep the previous error, which is more informative.
		if err := q.check(ctx); err == nil || ctx.Err() == nil {
			why = err
		}
	}
	return nil
}

// stopCheck holds the state of one call to WaitSafeToStop.
type stopCheck struct {
	client           *client.Client
	name, onlyMaster string
	// applied is the master's applied instance at the time of its first response. The remaining
	// voters must catch up to this instance.
	applied client.LogIndex
}

func (q *stopCheck) check(ctx context.Context) error {
	ms, err := q.queryMaster(ctx)
	if err != nil {
		return fmt.Errorf("cannot reach the master: %v", survey.Cause(err))
	}
	if ms.Changing {
		return errors.New("a membership change is in progress")
	}
	if why := whyRequired(ms, q.name, q.onlyMaster); why != "" {
		return fmt.Errorf("%s. Next: %w", why, errNodeRequired)
	}
	others := otherVoters(ms, q.name)
	if err := allVote(ms, others); err != nil {
		return err
	}
	for _, m := range others {
		if err := q.checkVoter(ctx, m.Name, others); err != nil {
			return err
		}
	}
	return nil
}

func (q *stopCheck) queryMaster(ctx context.Context) (*clusterinfo.Membership, error) {
	ms, err := q.client.Admin().Members(ctx, "")
	if err != nil {
		return nil, err
	}
	if !ms.Serving {
		return nil, fmt.Errorf("master %s is not serving yet", ms.Source)
	}
	applied, err := q.client.GetTxID(ctx, ms.Source)
	q.applied = cmp.Or(q.applied, applied)
	return ms, err
}

// checkVoter verifies that the named voter can reach all other remaining voters, has intact files,
// and has caught up with the master.
func (q *stopCheck) checkVoter(ctx context.Context, name string, others []clusterinfo.Member) error {
	ms, err := q.client.Admin().Members(ctx, name)
	if err != nil {
		return fmt.Errorf("%s does not respond (%v)", name, survey.Cause(err))
	}
	if err := allVote(ms, others); err != nil {
		return err
	}
	if h := ms.Health; h != nil && (h.Damaged || h.LostFile) {
		return fmt.Errorf("%s has a damaged or missing file, which is not repaired yet", name)
	}
	applied, err := q.client.GetTxID(ctx, name)
	if err != nil {
		return fmt.Errorf("%s does not respond (%v)", name, survey.Cause(err))
	}
	if applied < q.applied {
		return fmt.Errorf("node %s is %d instances behind the master", name, q.applied-applied)
	}
	return nil
}

// allVote returns an error unless all the given voters are active, according to the node that
// reported ms.
func allVote(ms *clusterinfo.Membership, voters []clusterinfo.Member) error {
	for _, v := range voters {
		switch m := ms.Find(v.Name); {
		case m == nil:
			return fmt.Errorf("%s does not list %s as a member yet", ms.Source, v.Name)
		case !m.Votes:
			return fmt.Errorf("%s is not voting, according to %s (%s)", v.Name, ms.Source, m.Note)
		}
	}
	return nil
}

func otherVoters(ms *clusterinfo.Membership, name string) []clusterinfo.Member {
	return slices.DeleteFunc(slices.Clone(ms.Members), func(m clusterinfo.Member) bool { return !m.Voter || m.Name == name })
}

// whyRequired returns the reason why stopping the named node would block updates even if all other
// nodes are healthy, or "" if it would not.
func whyRequired(ms *clusterinfo.Membership, name, onlyMaster string) string {
	self := ms.Find(name)
	others := otherVoters(ms, name)
	switch {
	case self == nil || !self.Voter:
		return ""
	case len(others) == 0:
		return "it is the only voter"
	case len(others) < ms.Needed:
		return fmt.Sprintf("a majority is %d of the %d voters", ms.Needed, ms.Voters)
	case name == onlyMaster || !slices.ContainsFunc(others, func(m clusterinfo.Member) bool { return !m.Witness }):
		return "no other node may become master"
	case ms.Rule == core.RuleLocality.String() && !slices.ContainsFunc(others, func(m clusterinfo.Member) bool { return m.Datacentre == self.Datacentre }):
		return "it is the only voter of datacentre " + self.Datacentre + ", which every update needs"
	}
	return ""
}
