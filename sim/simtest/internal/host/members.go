package host

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
)

// Unsettled returns "" if every node runs, votes and has the same membership. Otherwise it describes
// a node that does not.
func (c *Cluster) Unsettled() (reason string) {
	c.act(func() {
		if reason = c.unsettled(); reason == "" {
			c.noteMemberIDs()
		}
	})
	return reason
}

// noteMemberIDs requires that the cluster is settled.
func (c *Cluster) noteMemberIDs() {
	for _, n := range c.nodes {
		c.record.MemberIDs[n.server().Status().Members.ListedIDOf(n.name)] = n.name
	}
}

func (c *Cluster) unsettled() string {
	if c.change != nil {
		return fmt.Sprintf("the replacement of %s is in progress: %v", c.change.node.name, c.change.lastErr)
	}
	var epoch core.Instance
	for i, n := range c.nodes {
		if n.server() == nil {
			return n.name + " is not running"
		}
		st := n.server().Status()
		switch {
		case st.Vote != core.VoteCounts || st.Rebuilding:
			return fmt.Sprintf("%s has the voting state %q: %s", n.name, st.Vote, advice.Waiting(&st))
		case st.Members.Change.From != 0 || st.Applied < st.Members.Epoch || i > 0 && st.Members.Epoch != epoch:
			return n.name + " has not completed the latest change of voters"
		}
		epoch = st.Members.Epoch
	}
	return ""
}

// maySpareVoter reports whether the other nodes form a majority without any one node.
func (c *Cluster) maySpareVoter() bool { return len(c.nodes) >= 3 && c.unsettled() == "" }

// memberChange is an operator who removes a node, empties its disk and adds it again.
type memberChange struct {
	node    *node
	done    bool // true once the current request has succeeded
	lastErr error
}

// replaceMember starts a memberChange in which n stays down for d.
func (c *Cluster) replaceMember(d time.Duration, n *node) {
	if !c.maySpareVoter() {
		return
	}
	c.noteMemberIDs()
	c.logFault("%s: removed from the cluster, to be added again with an empty disk", list([]*node{n}))
	address := n.peer()
	member := core.Member{Name: n.name, Address: address.LogAddress()}
	c.requestChange(n, core.MemberRequest{Op: core.MemberOpRemove, Node: member}, func() {
		c.logEvent("%s: no longer a member", n.name)
		n.replaceDisk()
		if !c.injector.stopped {
			c.holdDown(d, n)
		}
		c.requestChange(n, core.MemberRequest{Op: core.MemberOpAdd, Node: member}, func() {
			c.logEvent("%s: a voter again", n.name)
			c.change = nil
		})
	})
}

// requestChange repeats a request at the current master until it succeeds, and then calls next.
func (c *Cluster) requestChange(n *node, request core.MemberRequest, next func()) {
	request.Repeated = true
	change := &memberChange{node: n}
	c.change = change
	var poll func()
	poll = func() {
		if change.done {
			next()
			return
		}
		if master := c.master(); master != nil {
			p := master.process
			server := p.server
			c.loop.Outside(func() { server.ChangeMembers(request, func(err error) { change.complete(p, err) }) })
		}
		c.after(c.opts.Lease/4, poll)
	}
	poll()
}

// complete records the response of process p. It must be called without the mutex.
func (m *memberChange) complete(p *process, err error) {
	loop := p.node.c.loop
	loop.Lock()
	defer loop.Unlock()
	if !p.dead {
		m.done = m.done || err == nil
		m.lastErr = err
	}
}
