// Package story describes a simulated run in plain words, for readers who do not know the protocol.
//
// A [Narrator] derives all captions from the state of the nodes and from the calls of the steps "set" and
// "get". The captions therefore fit any scenario, seed or edit. It schedules no events, so it cannot change
// a run.
//
// # Reading order
//
//	story.go     the data, and the sampling of the nodes
//	captions.go  the sentences
//	messages.go  selecting and labelling the messages
package story

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"

	"github.com/openvstorage/arakoon-go/sim/internal/steps"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

// A Story is the simplified record of a run. Times are in nanoseconds since the start of the run.
type Story struct {
	Start    int64     `json:"start"` // time at which the first master was elected
	End      int64     `json:"end"`   // time of the last caption or change of data
	Nodes    [][]State `json:"nodes"` // the states of each node, oldest first
	Messages []Message `json:"messages"`
	Captions []Caption `json:"captions"` // oldest first
}

// A Status is the most important fact about a node.
type Status string

// These are the values of Status.
const (
	Master   Status = "master"
	Follower Status = "follower"
	NoVote   Status = "no vote" // a learner, or a voter that has lost its promises
	Paused   Status = "paused"
	Down     Status = "down"
)

// A State describes a node from the time At until its next State.
type State struct {
	At       int64  `json:"at"`
	Status   Status `json:"status"`
	CutOff   bool   `json:"cutOff"` // the node reaches no other node
	SlowDisk bool   `json:"slowDisk"`
	Waiting  string `json:"waiting"` // the advice that the node gives to its operator, or ""
	// Data holds the named keys that the node has applied. While the node is down, it holds their last values.
	Data map[string]string `json:"data"`

	joined bool // the disk has the identity of a cluster
}

// A Narrator records a timeline and the story of a run. It implements [cluster.Listener].
type Narrator struct {
	*timeline.Timeline

	w     *cluster.World
	story Story

	master      *cluster.Node               // the master that was announced last, or nil after its loss
	electing    bool                        // an election has been announced, but not its winner
	noMajority  bool                        // the loss of the majority has been announced
	failed      bool                        // the first failed check has been announced
	healed      bool                        // the end of the faults has been announced
	destroyed   bool                        // the loss of a majority of the disks has been announced
	ended       []bool                      // for each call, whether its end has been announced
	quoted      map[int]bool                // the steps that have begun, by index, and only used for lookups
	labels      map[int]label               // by the index in Arrows, and only used for lookups
	unconfirmed map[core.Seat]core.Instance // the write that each node is about to acknowledge, only used for lookups
}

// Watch attaches a new Narrator to w, which must be at time 0.
func Watch(w *cluster.World) *Narrator {
	n := &Narrator{Timeline: timeline.Watch(w), w: w, quoted: map[int]bool{}, labels: map[int]label{}}
	n.unconfirmed = map[core.Seat]core.Instance{}
	n.story.Nodes = make([][]State, len(w.Nodes))
	n.story.Captions = []Caption{}
	w.Listener = n
	return n
}

// Story returns the story of the events so far.
func (n *Narrator) Story() *Story {
	s := n.story
	s.Messages = n.messages()
	return &s
}

// AfterEvent implements cluster.Listener.
func (n *Narrator) AfterEvent() {
	n.Timeline.AfterEvent()
	if n.healed {
		return
	}
	n.narrateSteps()
	for k, node := range n.w.Nodes {
		var before State
		if states := n.story.Nodes[k]; len(states) > 0 {
			before = states[len(states)-1]
		}
		now := n.sample(node, before)
		if now.equals(before) {
			continue
		}
		n.story.Nodes[k] = append(n.story.Nodes[k], now)
		if !maps.Equal(now.Data, before.Data) {
			n.story.End = now.At
		}
		if n.story.Start > 0 {
			n.narrateNode(node, before, now)
		}
	}
	n.narrateCluster()
	n.narrateCalls()
	n.narrateRun()
}

func (s State) equals(o State) bool {
	return s.Status == o.Status && s.CutOff == o.CutOff && s.SlowDisk == o.SlowDisk && s.Waiting == o.Waiting &&
		s.joined == o.joined && maps.Equal(s.Data, o.Data)
}

func (n *Narrator) sample(node *cluster.Node, before State) State {
	now := n.w.Now
	s := State{At: now, Status: Down, CutOff: n.isCutOff(node), SlowDisk: node.SlowDiskUntil > now}
	s.joined = node.Ledger.Genesis != nil
	if !node.IsRunning() {
		if s.joined {
			s.Data = before.Data
		}
		return s
	}
	status := node.Status()
	switch {
	case node.PausedUntil > now:
		s.Status = Paused
	case status.Role == core.RoleMaster:
		s.Status = Master
	case status.Vote == core.VoteCounts:
		s.Status = Follower
	default:
		s.Status = NoVote
	}
	s.Waiting = advice.Waiting(&status).String()
	s.Data = map[string]string{}
	for _, key := range n.keys() {
		if value := steps.Read(node, key); value != "" {
			s.Data[key] = value
		}
	}
	return s
}

func (n *Narrator) isCutOff(node *cluster.Node) bool {
	reaches := func(other *cluster.Node) bool { return other != node && n.isLinked(node, other) }
	return len(n.w.Nodes) > 1 && !slices.ContainsFunc(n.w.Nodes, reaches)
}

func (n *Narrator) isLinked(a, b *cluster.Node) bool {
	return n.w.Net.Cuts[a.Seat][b.Seat] == 0 && n.w.Net.Cuts[b.Seat][a.Seat] == 0
}

// state returns the current state of a node.
func (n *Narrator) state(node *cluster.Node) State {
	states := n.story.Nodes[node.Seat]
	return states[len(states)-1]
}

// calls returns the calls of the steps so far.
func (n *Narrator) calls() []*steps.Call {
	if run, ok := n.w.Director.(*steps.Run); ok {
		return run.Calls
	}
	return nil
}

// keys returns the keys that the steps have tried to set.
func (n *Narrator) keys() (keys []string) {
	for _, c := range n.calls() {
		if c.Write && !slices.Contains(keys, c.Key) {
			keys = append(keys, c.Key)
		}
	}
	return keys
}
