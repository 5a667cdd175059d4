package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

const (
	// rejoinLeases is the number of lease periods for which a node with unreadable files waits for the
	// other nodes to elect a master. It covers a start of all nodes at the same time.
	rejoinLeases = 6
	// remainsCacheBytes is the size of the page cache with which a damaged store is examined.
	remainsCacheBytes = 32 << 20
)

// UnreadableError reports that a node cannot read its files, and may not rejoin its cluster without them.
// The node has left the files in place, because they may hold the only copy of an acknowledged update.
type UnreadableError struct {
	Damage error // the failure to open the files
	Reason error // why the other nodes cannot replace the files

	node  string
	alone bool // true if no other node is configured
}

// Error describes the damage, and gives the next step.
func (e *UnreadableError) Error() string { return fmt.Sprintf("%v. %v", e.Damage, e.Advice("")) }

// Advice returns the part of the error's text that follows the damage. Unless configFile is empty, the
// advice inserts it as it is into the command that recovers this node.
func (e *UnreadableError) Advice(configFile string) remedy.Message {
	return advice.Unreadable(advice.UnreadableNode{
		Name: e.node, Damage: e.Damage, Reason: e.Reason, Alone: e.alone, ConfigFile: configFile,
		OtherBranch: errors.Is(e.Reason, recovery.ErrOtherBranch),
		NoMajority:  errors.Is(e.Reason, recovery.ErrNoMajority),
	})
}

// Unwrap returns e.Damage.
func (e *UnreadableError) Unwrap() error { return e.Damage }

// isUnreadable reports whether a node failed to start because its files are damaged or incomplete.
func isUnreadable(err error) bool {
	return errors.Is(err, tlog.ErrDamaged) || errors.Is(err, tlog.ErrMissing) || errors.Is(err, tree.ErrDamaged)
}

// prepareRejoin handles a node that cannot open its files because of damage. If the other nodes have
// made the files unnecessary, it arranges for the next start to set them aside. Otherwise it leaves them
// in place and returns the reason. recovery.SurvivingData.Dispensable explains the rule.
func prepareRejoin(ctx context.Context, cfg server.Config, damage error) error {
	if err := cfg.Prepare(); err != nil {
		return err
	}
	files, err := cfg.Files()
	if err != nil {
		return err
	}
	lock, err := files.Log.Lock(files.LogDir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Unlock() }() // a failure to unlock cannot lose data
	data, err := recovery.ExamineSurvivingData(recovery.Options{
		ClusterID: cfg.ClusterID, Survivor: core.Member{Name: cfg.Name},
		Sources: []recovery.Source{{Label: cfg.Home, Files: files}},
		Store:   kvstore.Options{Cache: tree.NewCache(min(cfg.StoreCache, remainsCacheBytes))},
	})
	if err != nil {
		return err
	}
	master, err := awaitMajority(ctx, &cfg, data, damage)
	if err != nil {
		return err
	}
	var unique core.Incarnation // the incarnation of the log may be unreadable
	cfg.Environment.Rand(unique[:])
	return replica.RequestSetAside(files, replica.AsideSuffix("unusable", unique), incidentOf(data, master, damage))
}

// awaitMajority queries the other nodes until they have made the remains dispensable, and returns the
// response of their master. It gives up early if they cannot form a majority.
func awaitMajority(
	ctx context.Context, cfg *server.Config, data recovery.SurvivingData, damage error,
) (master recovery.Response, err error) {
	c, err := cfg.ClientConfig()
	if err != nil {
		return master, err
	}
	dialer := certs.Dialer{TLS: c.TLS, Optional: c.TLSOptional, Connect: c.Dial}
	options := survey.Options{ClusterID: cfg.ClusterID, Dialer: dialer, Grace: survey.DefaultGrace}
	isLearner := cfg.Nodes.Find(cfg.Name).Learner
	deadline := time.Now()
	if len(cfg.Nodes) > 1 || isLearner {
		deadline = deadline.Add(rejoinLeases * cfg.LeasePeriod)
		cfg.Log.Error("cannot open the files: asking the other nodes whether this node can rejoin without them",
			"reason", damage)
	}
	for {
		// A node whose state cannot be determined is left out, and so does not count as intact.
		responses, _ := survey.BeforeRecovery(ctx, options, c.Nodes)
		master, err = data.Dispensable(responses)
		// The other node of a cluster of two can be a majority by itself, because a recovery leaves one
		// voter. Only its response shows this.
		peerNeedsThisNode := len(cfg.Nodes) == 2 && !isLearner && len(responses) == 1 && responses[0].Majority > 1
		if err == nil || !time.Now().Before(deadline) || peerNeedsThisNode {
			return master, err
		}
		select {
		case <-ctx.Done():
			return master, err
		case <-time.After(cfg.LeasePeriod / 4):
		}
	}
}

// incidentOf returns the incident that the node reports after it has rejoined.
func incidentOf(data recovery.SurvivingData, master recovery.Response, damage error) replica.Incident {
	if data.MayPrecede(master) {
		return replica.Incident{Kind: replica.IncidentUnmerged, Text: fmt.Sprintf(
			"this node could not open its files (%v), and joined the recovered cluster %s of %s empty. "+
				"The files may hold updates that the recovery did not keep. "+
				"Check its disk, and keep the files until you have examined them", damage, master.Cluster, master.Node)}
	}
	return replica.Incident{Kind: replica.IncidentFilesSetAside, Text: fmt.Sprintf(
		"this node could not open its files (%v). Master %s had an intact majority without it, so it rejoined empty. "+
			"Check its disk", damage, master.Node)}
}
