package core

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// User functions are compiled into the binary, so different nodes may have different sets of them.
// A node must stop if the log contains a call to a function that it lacks. To avoid that, nodes
// advertise their functions, and the master rejects a call while any recently seen node lacks the
// function. This check protects availability only, and consensus does not depend on it.

// MaxFunctions is the maximum number of user functions in a binary.
const MaxFunctions = 1024

const (
	functionHashBytes = 8
	// contactLeases is the number of lease periods for which a peer's advertised functions remain
	// valid. It is longer than an election, so that a new master does not have to wait for a
	// response from the failed master.
	contactLeases = 2
)

// FunctionSet is a set of user functions, represented as the sorted concatenation of 8-byte hashes
// of their names.
type FunctionSet string

// FunctionSetOf returns the FunctionSet that contains the named functions.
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

// carriesFunctions reports whether envelopes of this message kind include the sender's user
// functions. These are the kinds that are exchanged periodically. Nack is included because a voter
// that cannot grant a lease responds to heartbeats with a Nack.
func (k MessageKind) carriesFunctions() bool {
	return k == KindHeartbeat || k == KindHeartbeatReply || k == KindNack || k == KindReport
}

// peerFunctions records the user functions that a peer last advertised, and when that information
// expires.
type peerFunctions struct {
	set   FunctionSet
	until Time
}

func (n *Node) noteFunctions(env *Envelope) {
	if env.Msg.Kind().carriesFunctions() && n.matchesClusterAndDisk(env) {
		n.learner.peers[env.From].functions = peerFunctions{env.Functions, n.now.Add(contactLeases * n.cfg.LeasePeriod)}
	}
}

// ErrFunctionsUnknown is returned by CheckCall when a new master is still waiting for a voter to
// advertise its user functions. The caller should retry later.
var ErrFunctionsUnknown = errors.New("the new master is still waiting for the voters to report their user functions")

// CheckCall reports whether a call to the named user function may be proposed now. It returns a
// *CallRefusedError if a recently seen peer lacks the function, ErrFunctionsUnknown if a voter's
// functions are not yet known, and nil otherwise. It does not check the local node, which is the
// responsibility of UpdateChecker.Validate.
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

// awaitsFunctions reports whether a new master must still wait for the given voter to advertise its
// user functions. The master waits for at most one lease period after its election. It does not
// wait if the voter was known at the election to have the function being called.
func (n *Node) awaitsFunctions(seat Seat, had bool) bool {
	since := n.now
	if n.proposer.role == RoleMaster {
		since = n.proposer.promotions.since
	}
	known := had && since < n.learner.peers[seat].functions.until
	return !known && n.now < since.Add(n.cfg.LeasePeriod) && slices.Contains(n.identity.otherVoters, seat)
}

// CallRefusedError is returned when a call to a user function is not proposed because a recently
// seen node lacks the function.
type CallRefusedError struct{ Function, Node string }

// Error names the node and the function that it lacks.
func (e *CallRefusedError) Error() string {
	return fmt.Sprintf("node %s lacks user function %q", e.Node, e.Function)
}

// MissingFunctionError is returned when a chosen entry calls a user function that this binary
// lacks. Other nodes have executed the call, so this node must stop rather than skip it.
type MissingFunctionError struct {
	Function string
	Instance Instance
}

// Error names the missing function and advises starting a binary that has it.
func (e *MissingFunctionError) Error() string {
	return fmt.Sprintf("instance %d of the log calls user function %q, which this binary lacks: start a binary that has it", e.Instance, e.Function)
}
