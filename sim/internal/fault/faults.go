package fault

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Table has a line per class of faults that strikes for a while: what it does to which node.
var Table = cluster.Faults{
	config.FaultCrash:         {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(false, n) }, Counts: true},
	config.FaultPower:         {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(true, n) }, Counts: true},
	config.FaultCrashAll:      {Strike: func(w *cluster.World, _ *cluster.Node, _ int64) { w.Kill(false, w.Nodes...) }},
	config.FaultPowerAll:      {Strike: func(w *cluster.World, _ *cluster.Node, _ int64) { w.Kill(true, w.Nodes...) }},
	config.FaultPowerMost:     {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(true, w.But(n)...) }},
	config.FaultKillMaster:    {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.Kill(false, n) }, AtMaster: true},
	config.FaultRestart:       {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.Restart(n) }},
	config.FaultIsolate:       {Strike: Isolate},
	config.FaultIsolateMaster: {Strike: Isolate, AtMaster: true},
	config.FaultDeaf:          {Strike: Deaf},
	config.FaultMute:          {Strike: Mute},
	config.FaultHalves:        {Strike: Halves},
	config.FaultLink:          {Strike: OneLink},
	config.FaultMasterLink:    {Strike: cluster.BothLinks, AtMaster: true},
	config.FaultForget:        {Strike: (*cluster.World).Forget, AtMaster: true},
	config.FaultAccepts:       {Strike: StopGroup(config.GroupAccepts)},
	config.FaultPause:         {Strike: func(w *cluster.World, n *cluster.Node, span int64) { n.Pause(w.Now + span) }},
	config.FaultPauseMaster:   {Strike: func(w *cluster.World, n *cluster.Node, span int64) { n.Pause(w.Now + span) }, AtMaster: true},
	config.FaultSlowDisk:      {Strike: func(w *cluster.World, n *cluster.Node, span int64) { n.Slow = w.Now + span }},
	config.FaultSyncError:     {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.AtHome(n, n.FailSync) }},
	config.FaultFullDisk:      {Strike: func(w *cluster.World, n *cluster.Node, span int64) { w.AtHome(n, func() { n.Fill(span) }) }},
	config.FaultWipe:          {Strike: wipe, Counts: true},
	config.FaultDropMaster:    {Strike: func(w *cluster.World, n *cluster.Node, _ int64) { w.DropMaster(n) }, AtMaster: true},
	config.FaultClog:          {Strike: Clog},
	config.FaultBridge:        {Strike: Bridge},
	config.FaultRing:          {Strike: Ring},
	config.FaultChain:         {Strike: Chain},
	config.FaultMasterChain:   {Strike: Chain, AtMaster: true, Weight: 2},
	config.FaultStar:          {Strike: Star, AtMaster: true, Weight: 2},
	config.FaultConstrained:   {Strike: Constrained, AtMaster: true, Weight: 2},
	config.FaultFlap:          {Strike: Flap},
	config.FaultFlapMaster:    {Strike: FlapLink, AtMaster: true, Weight: 2},
	config.FaultHeartbeats:    {Strike: StopGroup(config.GroupHeartbeats)},
	config.FaultVotes:         {Strike: StopGroup(config.GroupVotes)},
	config.FaultUnseen:        {Strike: Unseen},
	config.FaultSite:          {Strike: WholeSite},
	config.FaultKillSource:    {Strike: KillSource, Counts: true},
	config.FaultGrayMaster:    {Strike: Withheld(config.GroupAccepts), AtMaster: true, Weight: 2},
	config.FaultGrayVoter:     {Strike: Withheld(config.GroupVotes)},
	config.FaultSuspend:       {Strike: func(w *cluster.World, n *cluster.Node, span int64) { n.Suspend(w.Now + span) }},
	config.FaultSlowNode:      {Strike: func(w *cluster.World, n *cluster.Node, span int64) { n.Sluggish = w.Now + span }},
	config.FaultRestartLoop:   {Strike: (*cluster.World).RestartLoop},
	config.FaultWaive:         {Strike: LoseAndWaive, AtMaster: true, Counts: true, Weight: 2},
	config.FaultOutrun:        {Strike: Outrun, Counts: true, Weight: 3},
	config.FaultShort:         {Strike: func(w *cluster.World, n *cluster.Node, span int64) { w.Shorten(n, w.Now+span) }},
	config.FaultFlip:          {Strike: cluster.RotAs(config.FaultFlip), Counts: true},
	config.FaultZeroed:        {Strike: cluster.RotAs(config.FaultZeroed), Counts: true},
	config.FaultUnreadable:    {Strike: cluster.RotAs(config.FaultUnreadable), Counts: true},
	config.FaultCutShort:      {Strike: cluster.RotAs(config.FaultCutShort), Counts: true},
	config.FaultFileLost:      {Strike: cluster.RotAs(config.FaultFileLost), Counts: true},
	config.FaultPhantom:       {Strike: cluster.LieAs(config.FaultPhantom), Counts: true},
	config.FaultMisdirected:   {Strike: cluster.LieAs(config.FaultMisdirected), Counts: true},
	config.FaultSwap:          {Strike: cluster.SwapDisks, Counts: true},
	config.FaultRollback:      {Strike: rollBack, Counts: true, Weight: 3},
	config.FaultLogLost:       {Strike: loseLog, Counts: true},
	config.FaultUnmounted:     {Strike: unmount, Counts: true},
	config.FaultAdd:           {Strike: add, Counts: true},
	config.FaultRemove:        {Strike: remove, Counts: true},
	config.FaultReplace:       {Strike: replace, Counts: true, Weight: 2},
	config.FaultPromote:       {Strike: promote, Counts: true},
}

// KillSource lets the next node die that sends a chunk of a snapshot with more to
// come: a node that was fetching it must go on from another source, or begin anew.
// Snapshots are rare, so the fault waits for one.
// What would have lasted long strikes the next source as well.
func KillSource(w *cluster.World, _ *cluster.Node, span int64) {
	w.Nemesis.SourcesDie = 1
	if span > int64(w.Opts.Lease) {
		w.Nemesis.SourcesDie = 2
	}
}
