package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// regainsVote covers both outcomes for a voter that has lost its promises, because the node may be
// unable to reach the voters that decide between them.
const regainsVote = "the node will catch up and then regain its vote automatically if a majority of the voters is " +
	"available. Without such a majority, bring back the disks that last voted, or run arakoon cluster recover on a " +
	"node that has its data"

const diskFull = "this node cannot keep up because its disk is full. "

var freeSpace = remedy.Do("free space on its disk or enlarge it")

// Diverged is the next step that the diagnosis of a whole cluster gives for a node with replica.WaitDiverged.
var Diverged = remedy.Do("read its log, and keep the store file that it moves aside. It rebuilds its state automatically "+
	"if a majority agrees. If none does, start all voters and run %s again", Status)

// ChooseStore is the next step for a cluster in which no majority confirms any store. A step for each store follows it.
var ChooseStore = remedy.Do("keep all files and start every voter, which may decide the matter. Otherwise choose one of the "+
	"stores below. That keeps the logs and all acknowledged updates, but an error in the chosen store becomes "+
	"permanent. To find the wrong one, stop the nodes, compare the output of %s, "+
	"and check the differing keys against your application or a backup. If the disk of a voter is lost, "+
	"start that voter with empty directories, which gives up the comparison with its store. Avoid arakoon cluster "+
	"recover, which also gives up the updates that the log of the survivor lacks",
	remedy.Command("arakoon node inspect store FILE --dump --values"))

// ServeAlone returns the sentence that names the override for a new cluster that waits for its voters.
func ServeAlone(survivor string) remedy.Step { return ServeAloneWith(survivor, serveAlone(survivor)) }

// ServeWithMajority returns the step for a new cluster that waits only for the copies of a minority of its voters.
func ServeWithMajority(survivor string) remedy.Step {
	return remedy.Do("wait. To serve at once, although the failure of a voter then stops the cluster until those copies "+
		"are complete: %s", serveAlone(survivor))
}

func serveAlone(node string) remedy.Step { return remedy.Command("arakoon node serve-alone %s", node) }

// ServeAloneWith is like ServeAlone, but names another step.
func ServeAloneWith(survivor string, step remedy.Step) remedy.Step {
	return remedy.Do("Only if those machines are gone or will stay off, let %s serve without them, although "+
		"one failed disk can then lose acknowledged updates: %s", survivor, step)
}

// NotGone explains why a node does not serve alone while the named voters are running outside its cluster.
func NotGone(voters []string) string {
	return "these voters are running and have not joined this node: " + strings.Join(voters, ", ") + ". They may still " +
		"serve, or hold acknowledged updates that this node lacks. Only to give up their data, stop them, keep their " +
		"files, and repeat this command"
}

// wayBack is the procedure that starts etcd again after a conversion.
const wayBack = "on each node, move everything but member.etcd out of the data directory, rename member.etcd to member, " +
	"and start etcd. The lost node must then stay off, or return with an empty directory"

// BesideConversion is a step for an empty node. It refers to the logs, because a member that waits for a conversion responds to no client.
// The empty node must stop first, because it may create a cluster once the calls of the others end.
const BesideConversion = "If the other members log that they are converting etcd's data, as after etcdutl snapshot " +
	"restore, stop this node first, and then follow the step in their logs"

// StopFirst is the step for an operator whose recovered or restored cluster has yielded, or would yield.
const StopFirst = "To replace a cluster that serves, which gives up its updates, stop all of its nodes first, and then " +
	"recover or restore again"

// StartOver is the last resort for a cluster that was created from existing data, if every node with that data is lost.
const StartOver = "stop all nodes and start over from the source of the data, which gives up any update that this " +
	"cluster has acknowledged. After a conversion or etcdutl snapshot restore, that source is the directory member.etcd: " +
	wayBack + ". Otherwise the source is the backup, or the files from before the recovery: " +
	`see "Loss of the first node" in docs/reference/recovery-details.md`

// waitTexts holds the text of each reason. Waiting replaces the words in braces.
var waitTexts = map[replica.WaitReason]string{
	replica.WaitReopening:  "this node is out of service until it has reopened its log and store: {detail}",
	replica.WaitOldCluster: "this node cannot join its peers (T106): " + core.ErrOldCluster.Error(),
	replica.WaitSetAside: "this node has set its log and store aside (*{detail}) and joins as soon as a member of " +
		"its cluster is up. It never bootstraps a new cluster",
	replica.WaitStoringGenesis: "this node is writing the identity of its cluster to its disk",
	replica.WaitExistingCluster: "this node's log directory is empty although cluster_incarnation refers to an " +
		"existing cluster",
	replica.WaitBootstrapPermission: "this node has no data, and has found no cluster to join",
	replica.WaitLacksLog:            "this node has a store and an empty log directory",
	replica.WaitListening:           "first boot: listening for the calls of an existing cluster before creating a new one",
	replica.WaitCalled: "this node has no data, and creates no cluster because {names} calls it as a member of an " +
		"existing one. It joins by itself if that cluster has its cluster ID (token) and lists its peer address",
	replica.WaitFirstBoot: "first boot: waiting for {names}. To bootstrap without waiting, start the other nodes " +
		"with --bootstrap-without {csv}, provided that they form a majority and that the cluster has never run. A " +
		"voter that starts later gets its vote automatically",
	replica.WaitFirstBootAddress: "first boot: waiting for {names}. A node has responded under a member's name, but " +
		"lists itself with another peer URL",
	replica.WaitFirstVoter: "first boot: waiting for the first voter to bootstrap the cluster",
	replica.WaitConfirmation: "first boot: waiting for confirmation from {names}. If a node is permanently lost, " +
		"start this node with --bootstrap-without {csv}",
	replica.WaitVoters: "this node was recovered or restored, and elects no master until it has been joined by " +
		"{count} of the voters {names}",
	replica.WaitForming: "this cluster was created from existing data, and serves no client until enough voters " +
		"have a copy. It needs {count} more, and also waits for every copy that advances (without a vote: {names})",
	replica.WaitFirstCopy: "this node has no copy of the data yet, and knows no master",
	replica.WaitStarting: "this node has just started and votes after a response from {names}, or after one " +
		"lease period",

	replica.WaitConflict: "this node has stopped, because its cluster has two conflicting histories: it serves " +
		"nothing and keeps its files",
	replica.WaitYielded: "this node has stopped, because its history conflicts with another one that continues. Its " +
		"log holds no update of its own since the two parted. It serves nothing and keeps its files",
	replica.WaitObsoleteComparing: "this node is fenced, because its cluster was recovered as {successor}: it joins " +
		"that cluster automatically unless it holds updates beyond the recovery point",
	replica.WaitObsoleteUnreached: "this node is fenced, because its cluster was replaced by arakoon cluster " +
		"recover or arakoon restore: it serves nothing, keeps its files, and has not reached the recovered cluster " +
		"since it started",
	replica.WaitObsoleteUnmerged: "{detail}",
	replica.WaitRemoved:          "this node was removed from the cluster and receives no data",
	replica.WaitMisplaced: "the cluster refuses this node, because it lists no member {node} at this node's peer " +
		"URL",
	replica.WaitStoppedByCall: "this node has created a new cluster, but a running cluster lists it as a member, so " +
		"it has probably lost an earlier disk: it serves nothing and keeps its files",
	replica.WaitRelocated: "no configured address matches the log, so this node uses only the configured addresses " +
		"until a majority there has recorded them",
	replica.WaitOtherIncarnation: "a node has data from a different history of this cluster, for example from before " +
		"the cluster was recreated: nodes with different histories cannot work together",
	replica.WaitVoteForgotten: "this disk was restored from an older copy and has lost its promises: " + regainsVote,
	replica.WaitVoteRetired:   "another disk has replaced this one as a voter, so the node is only a learner",
	replica.WaitVoteNewDisk: "this is not the directory with which the node voted (the disk was wiped or replaced): " +
		regainsVote,
	replica.WaitBallotsExhausted: "this node cannot be elected because the ballot numbers are exhausted: move the " +
		"data to a new cluster",
	replica.WaitDatacentres: "updates are waiting for datacentre {names}: restore one of its voters, or waive the " +
		"datacentre",
	replica.WaitForwarding: "forwarded updates do not reach the master {names}, although its heartbeats arrive",
	replica.WaitBehind: "this node is behind the master, and refuses updates and linearizable reads until it has " +
		"caught up. If this persists, check its CPU, disk and network, or reduce the bulk updates",
	replica.WaitLagging: "this node is missing chosen entries and no peer is sending them: check its network " +
		"connections and the other nodes' stores and disks",

	replica.WaitFullIndispensable:      diskFull + "It keeps its data, because the cluster has no majority without it",
	replica.WaitFullNoSpaceForSnapshot: diskFull + "Even without its store, it lacks {mebibytes} MiB for a snapshot",
	replica.WaitFullNothingToDelete:    diskFull + "It has nothing that it may delete",
	replica.WaitFullAwaitsPermit: diskFull + "It will delete its store and start again from a snapshot if a master " +
		"confirms that a majority without it is intact",
	replica.WaitFullUncompared: diskFull + "It has missed too many elections to compare its history with that of " +
		"the other nodes, so it keeps its store, and needs space for a second one",

	replica.WaitDiscarded: "this node has deleted its store to free disk space, after the master confirmed that a " +
		"majority without it is intact: waiting for a snapshot",
	replica.WaitDiverged: "this node's state differs from that of the other nodes: its store is being moved aside " +
		"and will be replaced by a snapshot",
	replica.WaitUnverified: "the nodes' states differ and no majority agrees: no node is serving requests",
	replica.WaitSnapshot:   "the store is older than the start of the log: waiting for a snapshot",
	replica.WaitNoSnapshotSource: "the store is missing or older than the start of the log, and there is no other " +
		"node that could send a snapshot. The log holds only the latest updates",
	replica.WaitDamagedLog: "the log is damaged: the node is recovering the lost entries from the other nodes",
	replica.WaitDamagedOnlyLog: "the log is damaged, and this node is the only voter: it is checking which entries " +
		"are lost",
}

// waitSteps holds the next step for the reasons that have one. Waiting replaces the words in braces.
var waitSteps = map[replica.WaitReason]remedy.Step{
	replica.WaitExistingCluster: remedy.Do("check that its disk is mounted. The node joins as soon as a member listed "+
		"in its configuration file is up (%s prints the current configuration). A new member must first be added with %s",
		remedy.Command("arakoon status -o ini"), remedy.Command("arakoon member add {node}")),
	replica.WaitBootstrapPermission: remedy.Do("check that its disk is mounted and that the other nodes are running. "+
		"%s. If the data directory contains member.etcd, this node waits for the member that has converted etcd's data. If "+
		"that member is lost, stop all nodes, and %s. If all nodes have lost their data, stop them and run %s. Only if "+
		"the cluster has never run, %s", BesideConversion, wayBack, restore, remedy.Either(
		remedy.Do("create it with %s", remedy.Command("arakoon cluster bootstrap")),
		remedy.Do("restart all members with --initial-cluster-state new"))),
	replica.WaitLacksLog: remedy.Do("check that the log's disk is mounted. The node joins as soon as a node of the "+
		"store's cluster is up. If the logs of a majority are lost, keep the store files, stop the nodes and run %s on "+
		"the one with the newest store", Recover()),
	replica.WaitCalled: remedy.Do("check that its disk is mounted, and compare both values with those of {names}. "+
		"%s. Only if this node must start a new, empty cluster: %s", BesideConversion, serveAlone("{node}")),
	replica.WaitFirstBootAddress: remedy.Do("give all members the same --initial-cluster, with the same spelling, and " +
		"check that none of its URLs leads to another cluster"),
	replica.WaitVoters: remedy.Do("%s. %s", Option("start them with empty directories",
		"start them. After a conversion they need their etcd directories, and otherwise empty ones"), ServeAlone("{node}")),
	replica.WaitForming: remedy.Do("run %s, which shows the progress of the copies and how to end the wait", Status),
	replica.WaitFirstCopy: remedy.Do("start the nodes that have the data, and run %s. Only if all of them are lost, %s",
		Status, StartOver),

	replica.WaitConflict: remedy.Do("run %s, which lists the histories and the command that keeps each one", Status),
	replica.WaitYielded: remedy.Do("run %s. If the other history has lost its majority, run %s on one of the nodes that "+
		"have not stopped. Once it has a master, stop this node, move its directories to a safe place, and start it with "+
		"empty ones. %s", Status, Recover(), StopFirst),
	replica.WaitObsoleteUnreached: remedy.Do("%s, or shut it down. If the recovery was given up and no cluster serves, "+
		"run %s on a fenced node. If the old cluster still serves, or was recovered on a node that this one knows as "+
		"removed, move this node's directories to a safe place and start it with empty ones", remedy.Either(
		remedy.Do("start it with a configuration file that lists a node of that cluster"), ListCurrentMembers), Recover()),
	replica.WaitObsoleteUnmerged: remedy.Do("if the recovered cluster has not served yet, run %s, which may name a step "+
		"that keeps them. Otherwise stop it and move its directories to a safe place, since they may be the only copy of "+
		"those updates (to read them, %s). It joins the recovered cluster when it is started with empty directories",
		Status, readCopy),
	replica.WaitRemoved: remedy.Do("shut it down once the change is complete, or run %s. If it has just been added, "+
		"check that it can reach the master. If another machine has taken its name and has failed, run %s",
		AddMember("{node}"), promote("{node}")),
	replica.WaitMisplaced: remedy.Do("compare --initial-cluster with %s. It must list every member, and this node at "+
		"the same URL. If the member has moved, record its new URL with %s. If the URLs differ only in their spelling, "+
		"restart the node",
		remedy.Command("etcdctl member list"), remedy.Command("etcdctl member update ID --peer-urls URL")),
	replica.WaitStoppedByCall: remedy.Do("to rejoin that cluster, stop the node, move its files to a safe place, and "+
		"start it again. To keep the new cluster instead: %s", serveAlone("{node}")),
	replica.WaitRelocated: remedy.Do("if all machines have moved, start the other nodes at their new addresses. If this "+
		"node is a copy of another cluster's node, stop it and run %s", Recover("--clone", "{node}")),
	replica.WaitVoteRetired: remedy.Do("if the other disk is gone, run %s", promote("{node}")),
	replica.WaitForwarding: remedy.Do("check the network from {node} to {names} for a firewall rule or an MTU that " +
		"drops large packets"),

	replica.WaitFullIndispensable:      freeSpace,
	replica.WaitFullNoSpaceForSnapshot: freeSpace,
	replica.WaitFullNothingToDelete:    freeSpace,
	replica.WaitFullAwaitsPermit:       remedy.Do("bring back any voter that is down, or free space on this disk"),
	replica.WaitFullUncompared: remedy.Do("%s. If that is impossible and the other nodes have a master, stop this node, "+
		"move its files to another disk, and start it with empty directories", freeSpace),

	replica.WaitUnverified: remedy.Do("keep all files and start all voters. If there is still no agreement, run %s, "+
		"which lists the stores that agree and explains how to choose one", Status),
	replica.WaitSnapshot: remedy.Do("wait. If no other node with a store can be brought back, stop the node and run %s, "+
		"which shows what is left", Recover("{node}")),
	replica.WaitNoSnapshotSource: remedy.Do("stop the node, and put its store file back if it was moved or its disk is "+
		"not mounted. Otherwise only an older state is left: %s", OlderState),
	replica.WaitDamagedOnlyLog: remedy.Do("if it remains in this state, stop it and run %s", Recover("{node}")),
}

// Waiting explains why a node cannot vote, lead or get updates chosen, and names any missing nodes.
// It returns the zero value if there is no such problem.
func Waiting(st *replica.Status) remedy.Message {
	w := &st.Wait
	switch w.Reason {
	case "":
		return remedy.Message{}
	case replica.WaitUndecided:
		return Undecided(st.Undecided)
	case replica.WaitRepair:
		return Repair(st)
	default: // the other reasons have a fixed text
	}
	placeholders := strings.NewReplacer(
		"{node}", st.Name,
		"{names}", cmp.Or(strings.Join(w.Names, ", "), "none"),
		"{csv}", strings.Join(w.Names, ","),
		"{count}", fmt.Sprint(w.Count),
		"{detail}", w.Detail,
		"{successor}", w.Successor.String(),
		"{mebibytes}", fmt.Sprint(w.Bytes>>20+1),
	)
	return remedy.Message{Problem: placeholders.Replace(cmp.Or(waitTexts[w.Reason], string(w.Reason))),
		Next: fill(placeholders, waitSteps[w.Reason])}
}
