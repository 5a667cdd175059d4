package config

import "github.com/openvstorage/arakoon-go/core"

// KindGroup is a set of kinds of messages that a network may treat in its own way.
type KindGroup uint8

const (
	GroupAccepts    KindGroup = iota // with values: what there is to vote for
	GroupVotes                       // that were cast
	GroupHeartbeats                  // and their answers
	GroupElections                   // everything about who leads
	GroupCatchUp                     // entries and snapshots
	GroupHandOvers                   // a master's last words
	KindGroupEnd

	GroupLeases = KindGroupEnd + 1 // leases and how they end; the options name no such group
)

var kindGroupNames = [...]string{"accepts", "votes", "heartbeats", "elections", "catch-up", "hand-overs"}

// noKind is a name of no group; loseKinds are what the option lose-kind may say.
const noKind = "none"

var loseKinds = append([]string{noKind}, kindGroupNames[:]...)

// GroupKinds lists the kinds of each group.
var GroupKinds = [...][]core.MessageKind{
	GroupAccepts:    {core.KindAccept},
	GroupVotes:      {core.KindAccepted, core.KindChosen},
	GroupHeartbeats: {core.KindHeartbeat, core.KindHeartbeatReply},
	GroupElections:  {core.KindPreVote, core.KindPreVoteGranted, core.KindPrepare, core.KindPromise, core.KindBehind, core.KindNack},
	GroupCatchUp:    {core.KindFetch, core.KindEntries, core.KindSnapshotOffer, core.KindSnapshotFetch, core.KindSnapshotChunk},
	GroupHandOvers:  {core.KindRelease, core.KindTimeoutNow},
	GroupLeases:     {core.KindHeartbeat, core.KindHeartbeatReply, core.KindRelease, core.KindTimeoutNow},
}

// Has reports whether a message belongs to the group.
func (g KindGroup) Has(msg core.Message) bool {
	if m, ok := msg.(*core.Accept); ok && len(m.Values) == 0 {
		return false // a commit notice
	}
	kind := msg.Kind()
	for _, k := range GroupKinds[g] {
		if k == kind {
			return true
		}
	}
	return false
}

// GroupNamed returns the group of a name; kindGroupEnd for any other.
func GroupNamed(name string) KindGroup {
	for g := range KindGroupEnd {
		if kindGroupNames[g] == name {
			return g
		}
	}
	return KindGroupEnd
}
