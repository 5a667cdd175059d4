package steps

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file holds the steps that send an admin request and wait for its result.

// only returns the single node of a set.
func (r *Run) only(set core.SeatSet) (*cluster.Node, error) {
	if set.Len() > 1 {
		return nil, fmt.Errorf("this step needs one node instead of %s", config.SeatNames(set))
	}
	return r.each(set)[0], nil
}

// transferTimedOut is a part of the error with which a master abandons a transfer that it has started.
const transferTimedOut = "ready to take over in time"

// transfer requests a leadership transfer, unless the node is master already, and waits for the response. The step
// has run if the transfer has started or a crash has interrupted the request, even if the node does not take over.
func transfer(t *task, o operands) error {
	master := t.stage.Serving()
	successor, err := t.only(o.nodes)
	switch {
	case err != nil:
		return err
	case master == nil:
		return errNoMaster
	case !successor.Up:
		return fmt.Errorf("%s is down", successor.Name())
	case master == successor:
		return nil
	}
	r := t.stage.SendAdmin(master, cluster.HandOver(successor.Name()), nil)
	responded := func() (bool, string) {
		if !master.IsMaster || !successor.Up || strings.Contains(r.Refused, transferTimedOut) {
			t.tookEffect = true
		}
		return r.Outcome != cluster.Pending, master.Name() + " has not responded"
	}
	t.await("the transfer does not end", responded, func() {
		switch {
		case r.Outcome == cluster.Success:
			t.finish()
		case r.Refused == "":
			t.abandon(fmt.Errorf("%s has crashed", master.Name()))
		default:
			t.abandon(fmt.Errorf("%s has responded: %s", master.Name(), r.Refused))
		}
	})
	return nil
}

// changeMembers returns an action that requests the operation op for one node, and waits until the change is
// complete. The change counts as a fault of the given class.
func changeMembers(op core.MemberOp, class config.Fault) func(*task, operands) error {
	return func(t *task, o operands) error {
		n, err := t.only(o.nodes)
		if err != nil {
			return err
		}
		return t.submit(n.NewMemberChange(op, nil), class)
	}
}

func replaceMember(t *task, o operands) error {
	old, err := t.only(o.nodes)
	if err != nil {
		return err
	}
	n, err := t.only(o.others)
	if err != nil {
		return err
	}
	return t.submit(n.NewMemberChange(core.MemberOpReplace, old), config.FaultReplace)
}

func (t *task) submit(change *cluster.MemberChange, class config.Fault) error {
	w := t.stage
	switch {
	case w.Nemesis.PendingChange != nil:
		return fmt.Errorf("the request to %s is still in progress. Change one member at a time", w.Nemesis.PendingChange)
	case w.Truth.Log.Prefix == 0:
		return errors.New("the members cannot change before the first election. Move the step later")
	case !w.Budget.MayChangeMembers(change):
		return errors.New("after this change, the voters with intact disks could not elect a master. Add a voter first, " +
			"or wait until a node votes again")
	}
	w.Counts[class]++
	w.ChangeMembers(change)
	ended := func() (bool, string) {
		if change.Reason == "" {
			return w.Nemesis.PendingChange != change, "no master has responded"
		}
		return w.Nemesis.PendingChange != change, change.Reason
	}
	t.await("the change does not complete", ended, func() {
		if !change.Done {
			t.abandon(fmt.Errorf("the master has refused the change: %s", change.Reason))
			return
		}
		t.finish()
	})
	return nil
}
