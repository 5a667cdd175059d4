package advice

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// OlderState names the ways to continue if no store is left and the log does not reach back to the
// first instance.
const OlderState = "move the node's directories to a safe place, and restore a backup (arakoon restore). If they " +
	"contain files named *.aside-*, you can instead copy those with one suffix into the empty directories, remove " +
	"the suffix, and run arakoon cluster recover"

// Repair describes the damage to a running node's files, and how the repair will continue. It returns
// "" if no file is damaged.
func Repair(st *replica.Status) string {
	r := &st.Repair
	if !r.Damaged() {
		return ""
	}
	var notes []string
	if r.Log.Damage != "" {
		notes = append(notes, fmt.Sprintf("the log is damaged (%s)", r.Log.Damage))
	}
	if r.Store.Damage != "" {
		notes = append(notes, fmt.Sprintf("the store is damaged (%s)", r.Store.Damage))
	}
	return strings.Join(notes, " and ") + ": " + repairOutlook(st.Name, r)
}

func repairOutlook(node string, r *replica.RepairStatus) string {
	next := "stop the node and run arakoon cluster recover " + node
	// A node that has lost files holds data that exists only in its memory and its open files.
	caution := ""
	if r.Lost() {
		caution = ". It acknowledges no updates until then. Do not stop it unless the other nodes are healthy"
		next = "save the readable data for a later arakoon load " +
			"(arakoon backup create --store-file --node " +
			node + " FILE --allow-stale), because stopping the node destroys its open files, and then " + next
	}
	failure := strings.Trim(r.Log.Failure+", "+r.Store.Failure, ", ")
	switch {
	case r.Stuck && r.Failing():
		return "the attempts to repair it keep failing (" + failure + ")" + caution +
			". Next: check the node's disk and the permissions of its directories. The node continues to try"
	case !r.NeedsSnapshot:
		text := "the node is repairing it from its own data"
		if failure != "" {
			text += " (the last attempt failed: " + failure + ")"
		}
		return text + caution
	case r.Stuck && r.Refusals == 0:
		return "its own data does not suffice for a repair and there is no other node. Next: " + next
	case r.Stuck:
		return "its own data does not suffice for a repair and no other node has an intact store. Keep the files of " +
			"all nodes. Next: " + next + ", with --from for a copy of each other node's directory"
	case r.FetchingFrom != "":
		return "the node is fetching a snapshot from " + r.FetchingFrom + caution
	default:
		return "the node is waiting for a snapshot from " + strings.Join(r.Sources, " or ") + caution +
			". If no other node can be brought back, " + next
	}
}

// Undecided explains why the cluster is waiting for an instance that log damage has destroyed.
func Undecided(u *core.Undecided) string {
	command := fmt.Sprintf("arakoon cluster recover --skip %d", u.Instance)
	if len(u.MayHold) == 0 {
		return fmt.Sprintf("log damage has destroyed instance %d, which may have been chosen, and no node has a copy "+
			"that can replace it. Next: keep all data directories, stop the nodes and run %s, which shows what "+
			"would be lost", u.Instance, command)
	}
	names := strings.Join(u.MayHold, ", ")
	return fmt.Sprintf("log damage has destroyed instance %d, which may have been chosen, on the nodes within reach. "+
		"Next: bring back %s, which may hold it, with this release of Arakoon. If that is impossible, stop the nodes "+
		"and run %s, which shows what would be lost", u.Instance, names, command)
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
func Unreadable(n UnreadableNode) string {
	next := "Next: "
	if errors.Is(n.Damage, tlog.ErrMissing) {
		next += "check that all of the node's disks are mounted, and never restore an older copy of a log file. " +
			"Otherwise "
	}
	command := "arakoon cluster recover " + n.Name
	if n.ConfigFile != "" {
		command += " --config " + n.ConfigFile
	}
	const emptyStart = "move this node's directories to a safe place and start it with empty ones"
	switch {
	case n.OtherBranch:
		return fmt.Sprintf("Nothing was changed, because %v. %s%s. To read the old data, run arakoon cluster recover "+
			"--clone on a copy, with a configuration file that gives every node a new address",
			n.Reason, next, emptyStart)
	case n.Alone:
		return "Nothing was changed, and there is no other node to repair from. " + next + "run " +
			command + ", which shows what can be kept"
	case n.NoMajority:
		return fmt.Sprintf("Nothing was changed, because %v. %sstart the other nodes, and start this one again once "+
			"they have a master. If they cannot elect one without this node, keep all files, stop the nodes and run "+
			"arakoon cluster recover on the least damaged one, with --from for a copy of each other node's directory",
			n.Reason, next)
	default:
		return fmt.Sprintf("The node cannot rejoin automatically (%v). %srun arakoon status. If the other nodes are "+
			"healthy and have a master, %s. If they cannot elect one, run %s", n.Reason, next, emptyStart, command)
	}
}
