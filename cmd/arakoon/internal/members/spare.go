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
)

// spareEvery is how often Spare asks again.
const spareEvery = 200 * time.Millisecond

// errIndispensable marks a reason that waiting doesn't change.
var errIndispensable = errors.New("restart it when clients can wait for it")

// Spare waits until the cluster can do without a node, and says why not if ctx ends first, or if it
// never can. onlyMaster is the configuration's option "master". It asks client ports, since admin
// ports may be open to their own machines only.
func Spare(ctx context.Context, c *client.Client, name, onlyMaster string) error {
	q := &spareQuery{client: c, name: name, onlyMaster: onlyMaster}
	for why := q.check(ctx); why != nil; {
		if errors.Is(why, errIndispensable) {
			return why
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%v. Next: arakoon status; ask again when all nodes are well", why)
		case <-time.After(spareEvery):
		}
		if err := q.check(ctx); err == nil || ctx.Err() == nil { // an interrupted check says less
			why = err
		}
	}
	return nil
}

// spareQuery is one question whether a node can be spared.
type spareQuery struct {
	client           *client.Client
	name, onlyMaster string
	applied          client.Stamp // by the master when it first answered: the others must get that far
}

func (q *spareQuery) check(ctx context.Context) error {
	ms, err := q.askMaster(ctx)
	if err != nil {
		return fmt.Errorf("no master answers (%v)", cause(err))
	}
	if ms.Changing {
		return errors.New("a change of members is under way")
	}
	if why := whyIndispensable(ms, q.name, q.onlyMaster); why != "" {
		return fmt.Errorf("%s. Next: %w", why, errIndispensable)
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

func (q *spareQuery) askMaster(ctx context.Context) (*client.Membership, error) {
	ms, err := q.client.Members(ctx, "")
	if err != nil {
		return nil, err
	}
	if !ms.Serving {
		return nil, fmt.Errorf("%s doesn't serve yet", ms.Source)
	}
	applied, err := q.client.GetTxID(ctx, ms.Source)
	q.applied = cmp.Or(q.applied, applied)
	return ms, err
}

// checkVoter wants a voter that stays to reach the others that stay, and to have caught up.
func (q *spareQuery) checkVoter(ctx context.Context, name string, others []client.Member) error {
	ms, err := q.client.Members(ctx, name)
	if err != nil {
		return fmt.Errorf("%s doesn't answer (%v)", name, cause(err))
	}
	if err := allVote(ms, others); err != nil {
		return err
	}
	applied, err := q.client.GetTxID(ctx, name)
	if err != nil {
		return fmt.Errorf("%s doesn't answer (%v)", name, cause(err))
	}
	if applied < q.applied {
		return fmt.Errorf("%s is %d instances behind", name, q.applied-applied)
	}
	return nil
}

// allVote wants each of the voters to vote, as the source of ms sees it.
func allVote(ms *client.Membership, voters []client.Member) error {
	for _, v := range voters {
		switch m := ms.Find(v.Name); {
		case m == nil:
			return fmt.Errorf("%s doesn't know %s yet", ms.Source, v.Name)
		case !m.Votes:
			return fmt.Errorf("%s doesn't vote, says %s (%s)", v.Name, ms.Source, m.Note)
		}
	}
	return nil
}

func otherVoters(ms *client.Membership, name string) []client.Member {
	return slices.DeleteFunc(slices.Clone(ms.Members), func(m client.Member) bool { return !m.Voter || m.Name == name })
}

// whyIndispensable says why updates stop without a node even if all others are well; "" if they
// don't.
func whyIndispensable(ms *client.Membership, name, onlyMaster string) string {
	self := ms.Find(name)
	others := otherVoters(ms, name)
	switch {
	case self == nil || !self.Voter:
		return ""
	case len(others) == 0:
		return "it is the only voter"
	case len(others) < ms.Needed:
		return fmt.Sprintf("a majority is %d of the %d voters", ms.Needed, ms.Voters)
	case name == onlyMaster || !slices.ContainsFunc(others, func(m client.Member) bool { return !m.Witness }):
		return "no other node may become master"
	case ms.Rule == core.RuleLocality.String() && !slices.ContainsFunc(others, func(m client.Member) bool { return m.Datacentre == self.Datacentre }):
		return "it is the only voter of datacentre " + self.Datacentre + ", which every update needs"
	}
	return ""
}
