package config

import "github.com/openvstorage/arakoon-go/core"

// KindGroup is a set of message kinds that the network can drop selectively.
type KindGroup uint8

const (
	GroupAccepts    KindGroup = iota // Accept messages that carry values
	GroupVotes                       // acknowledgements of entries
	GroupHeartbeats                  // heartbeats, lease renewals and their replies
	GroupElections                   // pre-vote and phase 1 messages
	GroupCatchUp                     // transfers of entries and snapshots
	GroupHandOvers                   // leadership transfer messages
	KindGroupEnd

	// GroupLeases contains the messages that request, grant or release a lease. It cannot be
	// selected by an option.
	GroupLeases = KindGroupEnd + 1
)

var kindGroupNames = [...]string{"accepts", "votes", "heartbeats", "elections", "catch-up", "hand-overs"}

// noKind is the value of the lose-kind option that selects no group.
const noKind = "none"

var loseKinds = append([]string{noKind}, kindGroupNames[:]...)

// GroupKinds lists the message kinds in each group.
var GroupKinds = [...][]core.MessageKind{
	GroupAccepts:    {core.KindAccept},
	GroupVotes:      {core.KindAccepted, core.KindChosen},
	GroupHeartbeats: {core.KindHeartbeat, core.KindHeartbeatReply, core.KindRenew, core.KindRenewed},
	GroupElections:  {core.KindPreVote, core.KindPreVoteGranted, core.KindPrepare, core.KindPromise, core.KindBehind, core.KindNack},
	GroupCatchUp:    {core.KindFetch, core.KindEntries, core.KindSnapshotOffer, core.KindSnapshotFetch, core.KindSnapshotChunk},
	GroupHandOvers:  {core.KindRelease, core.KindTimeoutNow},
	GroupLeases:     {core.KindHeartbeat, core.KindHeartbeatReply, core.KindRenew, core.KindRenewed, core.KindRelease, core.KindTimeoutNow},
}

// Has reports whether a message belongs to the group.
func (g KindGroup) Has(msg core.Message) bool {
	if m, ok := msg.(*core.Accept); ok && len(m.Values) == 0 {
		return false // an Accept without values only announces the commit index
	}
	kind := msg.Kind()
	for _, k := range GroupKinds[g] {
		if k == kind {
			return true
		}
	}
	return false
}

// GroupNamed returns the group with the given name, or KindGroupEnd if there is none.
func GroupNamed(name string) KindGroup {
	for g := range KindGroupEnd {
		if kindGroupNames[g] == name {
			return g
		}
	}
	return KindGroupEnd
}
