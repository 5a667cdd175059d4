package steps

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// This file holds the steps "set" and "get", which use keys and values that the scenario names.

// namedPrefix keeps the named keys apart from those of the other workloads.
const namedPrefix = "named/"

const (
	callTimeout    = 4  // lease periods after which a call ends without a response
	triesPerLease  = 2  // attempts per lease period while the nodes refuse a call
	tripsPerLease  = 16 // the way between the client and a node takes this fraction of a lease period
	lostWriteCheck = "linearizable"
)

// A Call is the request of a step "set" or "get". Times are in nanoseconds since the start of the run.
type Call struct {
	Write bool
	Key   string
	Value string // the value to write, or the value that was read. It is "" if the key was not found.

	// Searches is true if the call began without a node to ask, because there was no master.
	Searches bool

	Began int64
	Ended int64 // 0 while the call is in flight
	// Result is the final result of the call. It is valid once Ended is set.
	Result CallResult
	// Attempts holds one element for each request that was sent, oldest first.
	Attempts []Attempt
	// Missed is the acknowledged write that a read should have seen, or nil if the read was correct.
	Missed *Call
}

// A CallResult classifies the end of a Call.
type CallResult int

// These are the results of a Call.
const (
	Succeeded CallResult = iota
	Refused              // the call had no effect
	Unknown              // no response arrived, and a write may still take effect
)

// An Attempt is one request of a Call. Each of its times is 0 until that event has happened.
type Attempt struct {
	Node                int
	Sent, Arrived       int64
	Responded, Returned int64
}

// Read returns the value of a named key in the newest state of a running node, or "" if the key is absent.
func Read(n *cluster.Node, key string) string {
	view := n.Machine.Newest()
	defer view.Release()
	return string(view.Query(command.Get{Key: namedPrefix + key}).Value)
}

// Update returns the update of a write.
func (c *Call) Update() command.Update {
	return command.Set{Key: namedPrefix + c.Key, Value: []byte(c.Value)}
}

// call runs the steps "set" and "get". A step also finishes if its call fails, because scenarios use these
// steps to show how the cluster responds.
func call(t *task, o operands) error {
	if err := t.mayRequest(); err != nil {
		return err
	}
	if len(t.each(o.nodes)) > 1 {
		return errors.New("a request goes through one node. Write one step for each")
	}
	c := &Call{Write: o.value != "", Key: o.key, Value: o.value, Began: t.stage.Now, Result: Refused}
	c.Searches = o.nodes == 0 && t.stage.NewestMaster() == nil
	t.Calls = append(t.Calls, c)
	t.attempt(c, o)
	hasEnded := func() (bool, string) { return c.Ended > 0, "" }
	t.watch(hasEnded, t.leases(callTimeout), func(bool, string) {
		t.endCall(c)
		t.note("  %s", c.describe())
		t.complete()
	})
	return nil
}

// target returns the node for the next attempt: the given node, or else the master, or else each node in turn.
func (t *task) target(c *Call, o operands) *cluster.Node {
	if o.nodes != 0 {
		return t.each(o.nodes)[0]
	}
	if master := t.stage.NewestMaster(); master != nil {
		return master
	}
	return t.stage.Nodes[len(c.Attempts)%len(t.stage.Nodes)]
}

// attempt sends a request for c, unless the call has ended.
func (t *task) attempt(c *Call, o operands) {
	w := t.stage
	if c.Ended > 0 || w.Healed {
		return
	}
	n := t.target(c, o)
	k := len(c.Attempts)
	c.Attempts = append(c.Attempts, Attempt{Node: int(n.Seat), Sent: w.Now})
	c.Result = Unknown
	trip := int64(w.Opts.Lease) / tripsPerLease
	respond := func(r *cluster.Request) {
		w.StepRequests--
		c.Attempts[k].Responded = w.Now
		w.Later(trip, func() { t.handleResponse(c, o, r) })
	}
	w.Later(trip, func() {
		c.Attempts[k].Arrived = w.Now
		w.StepRequests++
		var r *cluster.Request
		if c.Write {
			r = w.Update(n, c.Update(), respond)
		} else {
			r = w.Read(n, namedPrefix+c.Key, respond)
		}
		r.AnyNode = o.nodes != 0 && !n.IsMaster
	})
}

func (t *task) handleResponse(c *Call, o operands, r *cluster.Request) {
	if c.Ended > 0 {
		return
	}
	c.Attempts[len(c.Attempts)-1].Returned = t.stage.Now
	switch {
	case r.Outcome == cluster.Success:
		c.Result = Succeeded
		if !c.Write {
			c.Value = string(r.Reply.Value)
			t.checkRead(c)
		}
	case r.Outcome == cluster.NothingHappened || !c.Write:
		c.Result = Refused
		if o.nodes == 0 {
			t.stage.Later(int64(t.stage.Opts.Lease)/triesPerLease, func() { t.attempt(c, o) })
			return
		}
	}
	t.endCall(c)
}

func (t *task) endCall(c *Call) {
	if c.Ended == 0 {
		c.Ended = t.stage.Now
	}
}

// checkRead fails the run if a write that was acknowledged before the read began has replaced the value that
// the read returned.
func (t *task) checkRead(read *Call) {
	var latest *Call
	for _, c := range t.Calls { // in the order in which they began
		if c.Write && c.Key == read.Key && c.isAcknowledgedBefore(read) {
			latest = c
		}
	}
	if latest == nil || t.stage.Opts.MayReadStale() || len(t.stage.Truths) > 1 {
		return
	}
	explains := func(c *Call) bool {
		return c.Write && c.Key == read.Key && c.Value == read.Value && !c.isAcknowledgedBefore(latest)
	}
	if slices.ContainsFunc(t.Calls, explains) {
		return
	}
	read.Missed = latest
	t.stage.Fail(lostWriteCheck, "line %d: %s, although the write of %q had been acknowledged",
		t.step.Line, read.describe(), latest.Value)
}

func (c *Call) isAcknowledgedBefore(other *Call) bool {
	return c.Result == Succeeded && c.Ended > 0 && c.Ended <= other.Began
}

// describe returns the result of a call that has ended.
func (c *Call) describe() string {
	switch {
	case c.Result == Refused:
		return "the request was refused"
	case c.Result == Unknown:
		return "the outcome is unknown"
	case c.Write:
		return "the write was acknowledged"
	case c.Value == "":
		return "the read did not find " + c.Key
	default:
		return "the read returned " + c.Key + " = " + c.Value
	}
}
