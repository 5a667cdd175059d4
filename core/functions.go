package core

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// User functions are part of a build, so nodes may differ in them. A node that meets a call of a
// function that it lacks must stop. So nodes tell each other which they have, and a master keeps a call
// out of the log while a node in contact lacks its function. No agreement rests on this, only availability.

// MaxFunctions is how many user functions a build may have.
const MaxFunctions = 1024

const (
	functionsVersion  = 5 // from which envelopes carry functions, and batches are of KindBatch5
	functionHashBytes = 8
	// contactLeases is for how many lease periods a node counts as in contact after it was heard. It
	// outlasts an election, so that a new master needn't wait for an answer of the dead one.
	contactLeases = 2
)

// FunctionSet says which user functions a node has: a hash of each name, in ascending order.
type FunctionSet string

// FunctionSetOf returns the set of the functions with these names.
func FunctionSetOf(names []string) FunctionSet {
	hashes := make([]string, len(names))
	for k, name := range names {
		hashes[k] = functionHash(name)
	}
	slices.Sort(hashes)
	return FunctionSet(strings.Join(hashes, ""))
}

func functionHash(name string) string {
	sum := sha256.Sum256([]byte(name))
	return string(sum[:functionHashBytes])
}

func (s FunctionSet) has(hash string) bool {
	for ; len(s) >= functionHashBytes; s = s[functionHashBytes:] {
		if string(s[:functionHashBytes]) == hash {
			return true
		}
	}
	return false
}

func (s FunctionSet) wellFormed() bool {
	return len(s)%functionHashBytes == 0 && len(s) <= MaxFunctions*functionHashBytes
}

// carriesFunctions reports whether the envelope of a message has its sender's functions. These are
// the messages that pass in every round of heartbeats: a voter that can't grant sends a Nack.
func (k MessageKind) carriesFunctions() bool {
	return k == KindHeartbeat || k == KindHeartbeatReply || k == KindNack || k == KindReport
}

// heardFunctions is what a peer said last. It counts as in contact before until.
type heardFunctions struct {
	set   FunctionSet
	until Time
}

func (n *Node) noteFunctions(env *Envelope) {
	if env.Msg.Kind().carriesFunctions() && n.knowsThisDisk(env) {
		n.learner.peers[env.From].functions = heardFunctions{env.Functions, n.now.Add(contactLeases * n.cfg.LeasePeriod)}
	}
}

// ErrFunctionsUnknown says that a new master has yet to hear which functions a voter has.
var ErrFunctionsUnknown = errors.New("the master is new, and has not heard yet which user functions the voters have")

// CheckCall says why a call of a user function must not enter the log now: *CallRefusedError or
// ErrFunctionsUnknown; nil if it may. That this node has the function is for StateMachine.Admit to check.
func (n *Node) CheckCall(function string) (err error) {
	hash := functionHash(function)
	for seat := range Seat(len(n.cfg.Seats)) {
		heard := n.learner.peers[seat].functions
		switch has := heard.set.has(hash); {
		case !has && n.now < heard.until:
			return &CallRefusedError{Function: function, Node: n.NameOf(seat)}
		case n.awaitsFunctions(seat, has):
			err = ErrFunctionsUnknown
		}
	}
	return err
}

// awaitsFunctions reports whether a voter's silence proves nothing yet, since this node has asked it for
// less than a lease period. If it had the function until the election, there is no need to wait.
func (n *Node) awaitsFunctions(seat Seat, had bool) bool {
	since := n.now
	if n.proposer.role == RoleMaster {
		since = n.proposer.admissions.since
	}
	known := had && since < n.learner.peers[seat].functions.until
	return !known && n.now < since.Add(n.cfg.LeasePeriod) && slices.Contains(n.identity.otherVoters, seat)
}

// CallRefusedError says that a call is kept out of the log, because a node in contact lacks its function.
type CallRefusedError struct{ Function, Node string }

// Error names both.
func (e *CallRefusedError) Error() string {
	return fmt.Sprintf("node %s lacks user function %q", e.Node, e.Function)
}

// MissingFunctionError says that the log holds a call of a function that this build lacks. Other nodes
// have executed it, so this one can't go on.
type MissingFunctionError struct {
	Function string
	Instance Instance
}

// Error says which build to start.
func (e *MissingFunctionError) Error() string {
	return fmt.Sprintf("instance %d of the log calls user function %q, which this build lacks: start a build that has it", e.Instance, e.Function)
}
