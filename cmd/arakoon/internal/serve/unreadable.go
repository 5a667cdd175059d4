package serve

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
)

// unreadableAdvice returns the next step for a node whose files stay in place for the given reason.
func (r *runningNode) unreadableAdvice(damage, reason error) string {
	next := "Next: "
	if errors.Is(damage, tlog.ErrMissing) {
		next += "check that all of the node's disks are mounted, and never restore an older copy of a log file. Otherwise "
	}
	command := "arakoon cluster recover " + r.section.Name + " --config " + term.ShellWord(r.file.File)
	const emptyStart = "move this node's directories to a safe place and start it with empty ones"
	switch {
	case errors.Is(reason, recovery.ErrOtherBranch):
		return fmt.Sprintf("Nothing was changed, because %v. %s%s. To read the old data, run arakoon cluster recover --clone on a copy, with a configuration file that gives every node a new address", reason, next, emptyStart)
	case len(r.file.Nodes) == 1:
		return "Nothing was changed, and there is no other node to repair from. " + next + "run " + command + ", which shows what can be kept"
	case errors.Is(reason, recovery.ErrNoMajority):
		return fmt.Sprintf("Nothing was changed, because %v. %sstart the other nodes, and start this one again once they have a master. "+
			"If they cannot elect one without this node, keep all files, stop the nodes and run arakoon cluster recover on the least damaged one, with --from for a copy of each other node's directory", reason, next)
	default:
		return fmt.Sprintf("The node cannot rejoin automatically (%v). %srun arakoon status. If the other nodes are healthy and have a master, %s. If they cannot elect one, run %s", reason, next, emptyStart, command)
	}
}
