package story

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// A Caption describes an event of a run in one or two sentences.
type Caption struct {
	At   int64  `json:"at"`
	Kind Kind   `json:"kind"`
	Text string `json:"text"`
}

// A Kind classifies a Caption.
type Kind string

// These are the values of Kind.
const (
	Progress Kind = "progress" // the cluster or the client proceeds normally
	Fault    Kind = "fault"    // a fault, or a consequence that the design intends
	Response Kind = "response" // a call has ended without harm
	Check    Kind = "check"    // a check of the simulator has failed
	Harm     Kind = "harm"     // the client has seen a lost write or a stale read
)

func (n *Narrator) caption(kind Kind, format string, args ...any) {
	n.story.Captions = append(n.story.Captions, Caption{At: n.w.Now, Kind: kind, Text: fmt.Sprintf(format, args...)})
	n.story.End = n.w.Now
}

// narrateNode describes the change of a node's state.
func (n *Narrator) narrateNode(node *cluster.Node, before, now State) {
	name := node.Name()
	switch {
	case before.joined && !now.joined:
		n.caption(Fault, "%s loses its disk, and with it its data and the record of its votes. It must not vote "+
			"until the others have admitted it again.", name)
	case now.Status == before.Status:
	case now.Status == Down && now.joined:
		n.caption(Fault, "%s crashes.%s", name, n.ifMaster(node))
	case now.Status == Paused:
		n.caption(Fault, "%s freezes.%s", name, n.ifMaster(node))
	case before.Status == Down && now.joined:
		n.caption(Progress, "%s restarts with the data on its disk, and looks for writes that it has missed.", name)
	case before.Status == Paused:
		n.caption(Progress, "%s resumes.", name)
	case before.Status == NoVote && now.Status == Follower:
		n.caption(Progress, "%s has a verified copy of the data, and votes again.", name)
	}
	switch {
	case now.CutOff && !before.CutOff:
		n.caption(Fault, "%s is cut off from the other nodes, but the client still reaches it.%s", name, n.ifMaster(node))
	case before.CutOff && !now.CutOff:
		n.caption(Progress, "%s is connected again.", name)
	}
	if now.Status == NoVote && before.Status == NoVote && len(before.Data) == 0 && len(now.Data) > 0 {
		n.caption(Progress, "%s copies data from another node. Only a majority can confirm that this copy is complete.", name)
	}
	if now.SlowDisk && !before.SlowDisk {
		n.caption(Fault, "The disk of %s stalls, so new writes stay in memory.", name)
	}
}

// ifMaster returns a further sentence about the first fault that hits a master, and forgets that master.
func (n *Narrator) ifMaster(node *cluster.Node) string {
	if node != n.master {
		return ""
	}
	n.master = nil
	return " The others wait until its lease, the time for which it may lead, has expired."
}

// narrateCluster describes elections, and the loss and the return of a majority.
func (n *Narrator) narrateCluster() {
	master := n.servingMaster()
	if master != nil && n.story.Start == 0 {
		n.story.Start = n.w.Now
		n.master = master
		n.caption(Progress, "The nodes have elected %s as their master (leader).", master.Name())
	}
	if n.story.Start == 0 {
		return
	}
	lost := !n.hasMajority()
	switch {
	case lost && !n.noMajority && n.w.Budget.Exceeded:
		n.announceDestruction()
	case lost && !n.noMajority:
		n.caption(Fault, "No majority of the nodes can work together. Arakoon stops serving reads and writes until "+
			"one is back, because it could not guarantee a correct result.")
	case !lost && n.noMajority:
		n.caption(Progress, "A majority of the nodes is back.")
	case lost && n.w.Budget.Exceeded && !n.destroyed:
		n.announceDestruction()
	}
	n.noMajority = lost
	if lost {
		n.master = nil
	} else if master != nil && master != n.master {
		n.master = master
		n.electing = false
		n.caption(Progress, "%s is master, with the votes of a majority.", master.Name())
	}
}

// narrateElection describes the first request for votes of an election. A loser may still send requests after
// another node has won.
func (n *Narrator) narrateElection() {
	if n.story.Start == 0 || n.electing || n.healed || n.servingMaster() != nil {
		return
	}
	n.electing = true
	n.master = nil
	n.caption(Progress, "An election begins, in which several nodes may compete.")
}

func (n *Narrator) announceDestruction() {
	n.destroyed = true
	n.caption(Fault, "A majority of the disks is gone, and with them perhaps the latest writes. Arakoon stops safely: "+
		"it refuses all requests until an operator recovers the cluster or restores a backup.")
}

// servingMaster returns the newest master if it holds the lease and nothing impairs it, or else nil.
func (n *Narrator) servingMaster() *cluster.Node {
	master := (&stage.Stage{World: n.w}).NewestMaster()
	if master == nil || n.state(master).Status != Master || n.state(master).CutOff ||
		!master.Replica.Reads().Leased(master.ClockFn) {
		return nil
	}
	return master
}

// hasMajority reports whether some voter reaches enough working voters to form a majority.
func (n *Narrator) hasMajority() bool {
	voters := n.w.Voters()
	works := func(node *cluster.Node) bool {
		status := n.state(node).Status
		return voters.Has(node.Seat) && (status == Master || status == Follower)
	}
	return slices.ContainsFunc(n.w.Nodes, func(centre *cluster.Node) bool {
		var reached core.SeatSet
		for _, other := range n.w.Nodes {
			if works(other) && (other == centre || n.isLinked(centre, other)) {
				reached = reached.With(other.Seat)
			}
		}
		return works(centre) && core.Majority(voters).Met(reached)
	})
}

// evidentSteps lists the first words of the steps that have no effect, or whose effect has its own captions.
var evidentSteps = []string{
	"set KEY", "get ", "kill ", "cut the power", "restart ", "pause ", "suspend ", "wipe ", "slow the disk", "heal ",
	"partition ", "wait ", "let ",
}

// narrateSteps quotes each other action when it begins.
func (n *Narrator) narrateSteps() {
	run, ok := n.w.Director.(*steps.Run)
	if !ok {
		return
	}
	for k, step := range run.Steps {
		if !run.Outcomes[k].Began || n.quoted[k] || step.IsExpectation() {
			continue
		}
		n.quoted[k] = true
		isEvident := func(words string) bool { return strings.HasPrefix(step.Template(), words) }
		if step.Template() == "partition NODES from NODES" || !slices.ContainsFunc(evidentSteps, isEvident) {
			n.caption(Progress, "The scenario continues with %q.", step.Text)
		}
	}
}

// narrateCalls describes the beginning and the end of each call.
func (n *Narrator) narrateCalls() {
	for k, c := range n.calls() {
		if k == len(n.ended) {
			n.ended = append(n.ended, false)
			n.narrateRequest(c)
		}
		if c.Ended > 0 && !n.ended[k] {
			n.ended[k] = true
			n.narrateResponse(c)
		}
	}
}

func (n *Narrator) narrateRequest(c *steps.Call) {
	target := config.NodeName(core.Seat(c.Attempts[0].Node))
	if c.Searches {
		target = "each node in turn"
	}
	if c.Write {
		n.caption(Progress, "The client asks %s to write %s = %s.", target, c.Key, c.Value)
	} else {
		n.caption(Progress, "The client asks %s for the value of %s.", target, c.Key)
	}
}

func (n *Narrator) narrateResponse(c *steps.Call) {
	server := config.NodeName(core.Seat(c.Attempts[len(c.Attempts)-1].Node))
	switch {
	case c.Missed != nil:
		n.narrateHarm(c, server)
	case c.Result == steps.Succeeded && c.Write:
		n.caption(Response, "%s acknowledges %s = %s.%s", server, c.Key, c.Value,
			n.unlessFailed(" A majority of the nodes has stored the write on disk."))
	case c.Result == steps.Succeeded:
		n.caption(Response, "%s returns %s.%s", server, valueOf(c), n.unlessFailed(" No acknowledged write is newer."))
	case !c.Write:
		n.caption(Response, "The read of %s fails. The client gets an error instead of a value that may be stale.", c.Key)
	case c.Result == steps.Refused:
		n.caption(Response, "The write of %s = %s is refused. The client knows that it had no effect.", c.Key, c.Value)
	default:
		n.caption(Response, "The write of %s = %s is not acknowledged. The client is told that it may or may not take "+
			"effect.", c.Key, c.Value)
	}
}

// unlessFailed returns a statement that relies on the checks, or "" if a check has failed.
func (n *Narrator) unlessFailed(statement string) string {
	if n.w.Failure != nil || n.w.Opts.MayReadStale() {
		return ""
	}
	return statement
}

func valueOf(c *steps.Call) string {
	if c.Value == "" {
		return "no value for " + c.Key
	}
	return c.Key + " = " + c.Value
}

// narrateHarm describes a wrong read. The write that the read missed is lost if the newest master lacks it.
func (n *Narrator) narrateHarm(c *steps.Call, server string) {
	harm := "Lost write"
	master := (&stage.Stage{World: n.w}).NewestMaster()
	if master != nil && steps.Read(master, c.Key) == c.Missed.Value {
		harm = "Stale read"
	}
	n.caption(Harm, "%s! %s returns %s, although the cluster had acknowledged %s.", harm, server, valueOf(c), valueOf(c.Missed))
}

// narrateRun describes the first failed check and the end of the faults.
func (n *Narrator) narrateRun() {
	if f := n.w.Failure; f != nil && !n.failed {
		n.failed = true
		isHarm := func(c Caption) bool { return c.Kind == Harm }
		switch {
		case f.Check == steps.Check:
			n.caption(Check, "An expectation of the scenario has failed in %s", firstLine(f.Text))
		case !slices.ContainsFunc(n.story.Captions, isHarm):
			n.caption(Check, "The simulator's checks notice wrong behaviour before any client does, so a test would fail "+
				"here. The expert's timeline has the details.")
		}
	}
	if n.w.Healed && !n.w.InQuietPeriod {
		n.healed = true
		n.caption(Progress, "All faults end. The simulator checks that the cluster recovers if it can, and stops the nodes.")
	}
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}
