package fault

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Table maps each fault class that the nemesis can schedule to the function that injects it.
var Table = cluster.Faults{
	config.FaultCrash:           {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(false, n) }, CountsItself: true},
	config.FaultPower:           {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(true, n) }, CountsItself: true},
	config.FaultCrashAll:        {Inject: func(w *cluster.World, _ *cluster.Node, _ int64) { w.Kill(false, w.Nodes...) }},
	config.FaultPowerAll:        {Inject: func(w *cluster.World, _ *cluster.Node, _ int64) { w.Kill(true, w.Nodes...) }},
	config.FaultPowerMost:       {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(true, w.Except(n)...) }},
	config.FaultKillMaster:      {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(false, n) }, AtMaster: true},
	config.FaultRestart:         {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.Restart(n) }},
	config.FaultIsolate:         {Inject: Isolate},
	config.FaultIsolateMaster:   {Inject: Isolate, AtMaster: true},
	config.FaultIsolateInbound:  {Inject: CutInbound},
	config.FaultIsolateOutbound: {Inject: CutOutbound},
	config.FaultHalves:          {Inject: Halves},
	config.FaultLink:            {Inject: OneLink},
	config.FaultMasterLink:      {Inject: cluster.BothLinks, AtMaster: true},
	config.FaultRestartGrantors: {Inject: (*cluster.World).RestartGrantors, AtMaster: true},
	config.FaultAccepts:         {Inject: DropEverywhere(config.GroupAccepts)},
	config.FaultPause:           {Inject: func(w *cluster.World, n *cluster.Node, span int64) { n.Pause(w.Now + span) }},
	config.FaultPauseMaster:     {Inject: pauseMaster, AtMaster: true},
	config.FaultSlowDisk:        {Inject: func(w *cluster.World, n *cluster.Node, span int64) { n.SlowDiskUntil = w.Now + span }},
	config.FaultSyncError:       {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.IfOwnDisk(n, n.FailSync) }, CountsItself: true},
	config.FaultFullDisk:        {Inject: func(w *cluster.World, n *cluster.Node, span int64) { w.IfOwnDisk(n, func() { n.Fill(span) }) }},
	config.FaultWipe:            {Inject: wipe, CountsItself: true},
	config.FaultDropMaster:      {Inject: func(w *cluster.World, n *cluster.Node, _ int64) { w.DropMaster(n) }, AtMaster: true},
	config.FaultClog:            {Inject: Clog},
	config.FaultBridge:          {Inject: Bridge},
	config.FaultRing:            {Inject: Ring},
	config.FaultChain:           {Inject: Chain},
	config.FaultMasterChain:     {Inject: Chain, AtMaster: true, Weight: 2},
	config.FaultStar:            {Inject: Star, AtMaster: true, Weight: 2},
	config.FaultConstrained:     {Inject: Constrained, AtMaster: true, Weight: 2},
	config.FaultFlap:            {Inject: Flap},
	config.FaultFlapMaster:      {Inject: FlapLink, AtMaster: true, Weight: 2},
	config.FaultHeartbeats:      {Inject: DropEverywhere(config.GroupHeartbeats)},
	config.FaultVotes:           {Inject: DropEverywhere(config.GroupVotes)},
	config.FaultClientPartition: {Inject: CutClients},
	config.FaultSite:            {Inject: IsolateSite},
	config.FaultKillSource:      {Inject: KillSource, CountsItself: true},
	config.FaultGrayMaster:      {Inject: DropFromNode(config.GroupAccepts), AtMaster: true, Weight: 2},
	config.FaultGrayVoter:       {Inject: DropFromNode(config.GroupVotes)},
	config.FaultSuspend:         {Inject: func(w *cluster.World, n *cluster.Node, span int64) { n.Suspend(w.Now + span) }},
	config.FaultSlowNode:        {Inject: func(w *cluster.World, n *cluster.Node, span int64) { n.SlowLoopUntil = w.Now + span }},
	config.FaultRestartLoop:     {Inject: (*cluster.World).RestartLoop},
	config.FaultWaive:           {Inject: IsolateAndWaive, AtMaster: true, CountsItself: true, Weight: 2},
	config.FaultForceSnapshot:   {Inject: LagBehindLog, CountsItself: true, Weight: 3},
	config.FaultSmallMTU:        {Inject: func(w *cluster.World, n *cluster.Node, span int64) { w.DropLongFrames(n, w.Now+span) }},
	config.FaultFlip:            {Inject: cluster.CorruptAs(config.FaultFlip), CountsItself: true},
	config.FaultZeroed:          {Inject: cluster.CorruptAs(config.FaultZeroed), CountsItself: true},
	config.FaultUnreadable:      {Inject: cluster.CorruptAs(config.FaultUnreadable), CountsItself: true},
	config.FaultTruncateFile:    {Inject: cluster.CorruptAs(config.FaultTruncateFile), CountsItself: true},
	config.FaultFileLost:        {Inject: cluster.CorruptAs(config.FaultFileLost), CountsItself: true},
	config.FaultLostWrite:       {Inject: cluster.LoseWriteAs(config.FaultLostWrite), CountsItself: true},
	config.FaultMisdirected:     {Inject: cluster.LoseWriteAs(config.FaultMisdirected), CountsItself: true},
	config.FaultSwap:            {Inject: cluster.SwapDisks, CountsItself: true},
	config.FaultRollback:        {Inject: rollBack, CountsItself: true, Weight: 3},
	config.FaultLogLost:         {Inject: loseLog, CountsItself: true},
	config.FaultUnmounted:       {Inject: unmount, CountsItself: true},
	config.FaultAdd:             {Inject: add, CountsItself: true},
	config.FaultRemove:          {Inject: remove, CountsItself: true},
	config.FaultReplace:         {Inject: replace, CountsItself: true, Weight: 2},
	config.FaultRevive:          {Inject: Revive, AtMaster: true, Weight: 2},
	config.FaultRivals:          {Inject: Rivals, AtMaster: true},
	config.FaultTransfers:       {Inject: transferRepeatedly},
	config.FaultLostVote:        {Inject: loseVote, AtMaster: true, CountsItself: true, Weight: 2},
	config.FaultPromote:         {Inject: promote, CountsItself: true},
}

// KillSource crashes the next node that sends a snapshot chunk other than the last. The receiver
// must then resume from another source or restart the transfer. Snapshots are rare, so the fault
// stays armed until one is sent. If span exceeds a lease period, the following source is crashed
// too.
func KillSource(w *cluster.World, _ *cluster.Node, span int64) {
	w.Nemesis.SourceKiller = w.Unapplied("no node sends a snapshot of several chunks afterwards")
	w.Nemesis.SourcesToKill = 1
	if span > int64(w.Opts.Lease) {
		w.Nemesis.SourcesToKill = 2
	}
}

// pauseMaster pauses the node. If the run allows any drift, the node's clock stops too.
func pauseMaster(w *cluster.World, n *cluster.Node, span int64) {
	if w.Opts.Drift {
		n.Suspend(w.Now + span)
	}
	n.Pause(w.Now + span)
}
