package advice

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// OlderState names the ways to continue if no store is left and the log does not reach back to the
// first instance.
var OlderState = remedy.Do("move the node's directories to a safe place, and restore a backup (%s). If they "+
	"contain files named *.aside-*, you can instead copy those with one suffix into the empty directories, remove "+
	"the suffix, and run %s", restore, Recover())

// Repair describes the damage to a running node's files, and how the repair will continue. It returns
// the zero value if no file is damaged.
func Repair(st *replica.Status) remedy.Message {
	r := &st.Repair
	if !r.Damaged() {
		return remedy.Message{}
	}
	var notes []string
	if r.Log.Damage != "" {
		notes = append(notes, fmt.Sprintf("the log is damaged (%s)", r.Log.Damage))
	}
	if r.Store.Damage != "" {
		notes = append(notes, fmt.Sprintf("the store is damaged (%s)", r.Store.Damage))
	}
	return repairOutlook(st.Name, r).After(strings.Join(notes, " and ") + ": ")
}

func repairOutlook(node string, r *replica.RepairStatus) remedy.Message {
	next := remedy.Do("stop the node and run %s", Recover(node))
	// A node that has lost files holds data that exists only in its memory and its open files.
	caution := ""
	if r.Lost() {
		caution = ". It acknowledges no updates until then. Do not stop it unless the other nodes are healthy"
		next = remedy.Do("save the readable data for a later arakoon load (%s), because stopping the node destroys "+
			"its open files, and then %s", remedy.Command("arakoon backup create --store-file --node %s FILE --allow-stale", node), next)
	}
	failure := strings.Trim(r.Log.Failure+", "+r.Store.Failure, ", ")
	switch {
	case r.Stuck && r.Failing():
		return remedy.Message{Problem: "the attempts to repair it keep failing (" + failure + ")" + caution,
			Next: remedy.Do("check the node's disk and the permissions of its directories. The node continues to try")}
	case !r.NeedsSnapshot:
		text := "the node is repairing it from its own data"
		if failure != "" {
			text += " (the last attempt failed: " + failure + ")"
		}
		return remedy.Message{Problem: text + caution}
	case r.Stuck && r.Refusals == 0:
		return remedy.Message{Problem: "its own data does not suffice for a repair and there is no other node", Next: next}
	case r.Stuck:
		return remedy.Message{
			Problem: "its own data does not suffice for a repair and no other node has an intact store. Keep the files of all nodes",
			Next:    remedy.Do("%s, with --from for a copy of each other node's directory", next)}
	case r.FetchingFrom != "":
		return remedy.Message{Problem: "the node is fetching a snapshot from " + r.FetchingFrom + caution}
	default:
		return remedy.Message{Problem: "the node is waiting for a snapshot from " + strings.Join(r.Sources, " or ") + caution,
			Next: remedy.Do("wait. If no other node can be brought back, %s", next)}
	}
}

// Undecided explains why the cluster is waiting for an instance that log damage has destroyed.
func Undecided(u *core.Undecided) remedy.Message {
	problem := fmt.Sprintf("log damage has destroyed instance %d, which may have been chosen, ", u.Instance)
	skip := remedy.Do("stop the nodes and run %s, which shows what would be lost", Recover("--skip", fmt.Sprint(u.Instance)))
	if len(u.MayHold) == 0 {
		return remedy.Message{Problem: problem + "and no node has a copy that can replace it",
			Next: remedy.Do("keep all data directories, %s", skip)}
	}
	return remedy.Message{Problem: problem + "on the nodes within reach",
		Next: remedy.Do("bring back %s, which may hold it, with this release of Arakoon. If that is impossible, %s",
			strings.Join(u.MayHold, ", "), skip)}
}

// UnreadableNode describes a node that can neither open its files nor rejoin its cluster without them.
type UnreadableNode struct {
	Name   string
	Damage error // the failure to open the files
	Reason error // why the other nodes cannot replace the files
	// OtherBranch is true if the files are from another branch than the cluster's, and NoMajority
	// is true if no intact majority has responded. Alone is true if no other node is configured.
	OtherBranch, NoMajority, Alone bool
	// ConfigFile is the path of the configuration file, quoted for a shell, or empty if it is unknown.
	ConfigFile string
}

// Unreadable returns the sentences that follow the text of n.Damage: why the files stay in place, and
// the next step.
func Unreadable(n UnreadableNode) remedy.Message {
	m := unreadableOutlook(n)
	if errors.Is(n.Damage, tlog.ErrMissing) {
		m.Next = remedy.Do("check that all of the node's disks are mounted, and never restore an older copy of a log "+
			"file. Otherwise %s", m.Next)
	}
	return m
}

func unreadableOutlook(n UnreadableNode) remedy.Message {
	command := Recover(n.Name)
	if n.ConfigFile != "" {
		command = remedy.Either(Recover(n.Name, "--config", n.ConfigFile), command)
	}
	const emptyStart = "move this node's directories to a safe place and start it with empty ones"
	unchanged := fmt.Sprintf("Nothing was changed, because %v", n.Reason)
	switch {
	case n.OtherBranch:
		return remedy.Message{Problem: unchanged,
			Next: remedy.Do("%s. To read the old data, %s", emptyStart, readCopy)}
	case n.Alone:
		return remedy.Message{Problem: "Nothing was changed, and there is no other node to repair from",
			Next: remedy.Do("run %s, which shows what can be kept", command)}
	case n.NoMajority:
		return remedy.Message{Problem: unchanged,
			Next: remedy.Do("start the other nodes, and start this one again once they have a master. If they cannot "+
				"elect one without this node, keep all files, stop the nodes and run %s on the least damaged one, with "+
				"--from for a copy of each other node's directory", Recover())}
	default:
		return remedy.Message{Problem: fmt.Sprintf("The node cannot rejoin automatically (%v)", n.Reason),
			Next: remedy.Do("run %s. If the other nodes are healthy and have a master, %s. If they cannot elect one, run %s",
				Status, emptyStart, command)}
	}
}
