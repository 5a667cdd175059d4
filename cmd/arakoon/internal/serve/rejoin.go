package serve

import (
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// rejoinLeases is the number of lease periods for which a node with unusable files waits for the
// other nodes to elect a master. It covers a start of all nodes at the same time.
const rejoinLeases = 6

// isUnusable reports whether a node failed to start because its files are damaged or incomplete.
func isUnusable(err error) bool {
	return errors.Is(err, tlog.ErrDamaged) || errors.Is(err, tlog.ErrMissing) || errors.Is(err, tree.ErrDamaged)
}

// rejoin handles a node that cannot open its files because of damage. If the other nodes have made
// the files unnecessary, it arranges for the next start to set them aside and returns nil. Otherwise
// it leaves them in place for "cluster recover", and returns damage with the next step.
func (r *runningNode) rejoin(rc realnet.Config, damage error) error {
	if err := r.setAsideIfDispensable(rc, damage); err != nil {
		return fmt.Errorf("%w. %s", damage, r.unusableAdvice(damage, err))
	}
	return nil
}

func (r *runningNode) setAsideIfDispensable(rc realnet.Config, damage error) error {
	files, err := rc.Files()
	if err != nil {
		return err
	}
	lock, err := files.Log.Lock(files.LogDir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Unlock() }() // a failure to unlock cannot lose data
	remains, err := recovery.ExamineRemains(recovery.Options{ClusterID: rc.ClusterID, Survivor: core.Member{Name: rc.Name},
		Sources: []recovery.Source{{Label: r.section.Home, Files: files}},
		Store:   kvstore.Options{Cache: tree.NewCache(datafile.RecoveryCacheBytes)}})
	if err != nil {
		return err
	}
	master, err := r.awaitMajority(remains, damage)
	if err != nil {
		return err
	}
	var unique core.Incarnation // the incarnation of the log may be unreadable
	_, _ = rand.Read(unique[:]) // never fails
	suffix := replica.AsideSuffix("unusable", unique)
	incident := replica.Incident{Kind: replica.IncidentFilesSetAside,
		Text: fmt.Sprintf("this node could not open its files (%v). Master %s had an intact majority without it, so it rejoined empty. Check its disk", damage, master.Node)}
	if remains.MayPrecede(master) {
		incident = replica.Incident{Kind: replica.IncidentUnmerged,
			Text: fmt.Sprintf("this node could not open its files (%v), and joined the recovered cluster %s of master %s empty. The files may hold updates that the recovery did not keep. "+
				"Check its disk, and keep the files until you have examined them", damage, master.Cluster, master.Node)}
	}
	return replica.RequestSetAside(files, suffix, incident)
}

// awaitMajority queries the other nodes until they have made the remains dispensable, and returns the
// response of their master. It gives up early if they cannot form a majority.
func (r *runningNode) awaitMajority(remains recovery.Remains, damage error) (master recovery.Response, err error) {
	cfg, _, err := config.LoadClient(r.file.File)
	if err != nil {
		return master, err
	}
	if r.section.TLSCert != "" {
		cfg.TLS.Cert = r.section.TLSCert
		cfg.TLS.Key = r.section.TLSKey
	}
	deadline := time.Now()
	if len(r.file.Nodes) > 1 || r.section.Learner {
		deadline = deadline.Add(rejoinLeases * r.file.LeasePeriod)
		r.log.Error("cannot open the files: asking the other nodes whether this node can rejoin without them", "reason", damage)
	}
	for {
		// A node whose state cannot be determined is left out, and so does not count as intact.
		responses, _ := members.AskBeforeRecovery(r.ctx, cfg, nil)
		master, err = remains.Dispensable(responses)
		if err == nil || time.Now().After(deadline) || r.onlyPeerNeedsThisNode(responses) {
			return master, err
		}
		select {
		case <-r.ctx.Done():
			return master, err
		case <-time.After(r.file.LeasePeriod / 4):
		}
	}
}

// onlyPeerNeedsThisNode reports whether the other node of a cluster of two has responded that it is no
// majority by itself. The configuration file does not show this, because a recovery leaves one voter.
func (r *runningNode) onlyPeerNeedsThisNode(responses []recovery.Response) bool {
	return len(r.file.Nodes) == 2 && !r.section.Learner && len(responses) == 1 && responses[0].Majority > 1
}

// unusableAdvice returns the next step for a node whose files stay in place for the given reason.
func (r *runningNode) unusableAdvice(damage, reason error) string {
	next := "Next: "
	if errors.Is(damage, tlog.ErrMissing) {
		next += "check that all of the node's disks are mounted, and never restore an older copy of a log file. Otherwise "
	}
	command := "arakoon cluster recover " + r.section.Name + " --config " + term.ShellWord(r.file.File)
	const emptyStart = "move this node's directories to a safe place and start it with empty ones"
	switch {
	case errors.Is(reason, recovery.ErrOtherHistory):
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
