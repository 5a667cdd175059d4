package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// regainsVote covers both outcomes for a voter that has lost its promises, because the node may be
// unable to reach the voters that decide between them.
const regainsVote = "the node will catch up and then regain its vote automatically if a majority of the voters is " +
	"available. Without such a majority, bring back the disks that last voted, or run arakoon cluster recover on a " +
	"node that has its data"

const (
	diskFull  = "this node cannot keep up because its disk is full. "
	freeSpace = ". Next: free space on its disk or enlarge it"
)

// Diverged is the next step that the diagnosis of a whole cluster gives for a node with replica.WaitDiverged.
const Diverged = "read its log, and keep the store file that it moves aside. It rebuilds its state automatically if a " +
	"majority agrees. If none does, start all voters and run arakoon status again"

// ChooseStore is the next step for a cluster in which no majority confirms any store. A step for each store follows it.
const ChooseStore = "keep all files and start every voter, which may decide the matter. Otherwise choose one of the " +
	"stores below. That keeps the logs and all acknowledged updates, but an error in the chosen store becomes " +
	"permanent. To find the wrong one, stop the nodes, compare the output of arakoon node inspect store FILE --dump " +
	"--values, and check the differing keys against your application or a backup. If the disk of a voter is lost, " +
	"start that voter with empty directories, which gives up the comparison with its store. Avoid arakoon cluster " +
	"recover, which also gives up the updates that the log of the survivor lacks"

// ServeAlone returns the sentence that names the override for a new cluster that waits for its voters.
func ServeAlone(survivor string) string {
	return ServeAloneWith(survivor, "arakoon node serve-alone "+survivor)
}

// ServeAloneWith is like ServeAlone, but names another step.
func ServeAloneWith(survivor, step string) string {
	return "Only if those machines are gone or will stay off, let " + survivor + " serve without them, although " +
		"one failed disk can then lose acknowledged updates: " + step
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

// StopFirst is the step for an operator whose recovered or restored cluster has yielded, or would yield.
const StopFirst = "To replace a cluster that serves, which gives up its updates, stop all of its nodes first, and then " +
	"recover or restore again"

// StartOver is the last resort for a cluster that was created from existing data, if every node with that data is lost.
const StartOver = "stop all nodes and start over from the source of the data, which gives up any update that this " +
	"cluster has acknowledged. After a conversion or etcdutl snapshot restore, that source is the directory member.etcd: " +
	wayBack + ". Otherwise the source is the backup, or the files from before the recovery: " +
	`see "Loss of the first node" in docs/operations/recovery.md`

// waitTexts holds the text of each reason. Waiting replaces the words in braces.
var waitTexts = map[replica.WaitReason]string{
	replica.WaitReopening:  "this node is out of service until it has reopened its log and store: {detail}",
	replica.WaitOldCluster: "this node cannot join its peers (T106): " + core.ErrOldCluster.Error(),
	replica.WaitSetAside: "this node has set its log and store aside (*{detail}) and joins as soon as a member of " +
		"its cluster is up. It never bootstraps a new cluster",
	replica.WaitStoringGenesis: "this node is writing the identity of its cluster to its disk",
	replica.WaitExistingCluster: "this node's log directory is empty although cluster_incarnation refers to an " +
		"existing cluster: check that its disk is mounted. The node joins as soon as a member listed in its " +
		"configuration file is up (arakoon status -o ini prints the current configuration). A new member must " +
		"first be added with arakoon member add",
	replica.WaitBootstrapPermission: "this node has no data, and has found no cluster to join. Next: check that its " +
		"disk is mounted and that the other nodes are running. If the data directory contains member.etcd, this node " +
		"waits for the member that has converted etcd's data. If that member is lost, stop all nodes, and " + wayBack +
		". If all nodes have lost their data, stop them and run arakoon restore. Only if the cluster has never run, create it with arakoon cluster bootstrap",
	replica.WaitLacksLog: "this node has a store and an empty log directory: check that the log's disk is mounted. " +
		"The node joins as soon as a node of the store's cluster is up. If the logs of a majority are lost, keep the " +
		"store files, stop the nodes and run arakoon cluster recover on the one with the newest store",
	replica.WaitListening: "first boot: listening for the calls of an existing cluster before creating a new one",
	replica.WaitCalled: "this node has no data, and creates no cluster because {names} calls it as a member of an " +
		"existing one. It joins by itself if that cluster has its cluster ID (token) and lists its peer address. " +
		"Next: check that its disk is mounted, and compare both values with those of {names}. Only if this node " +
		"must start a new, empty cluster: arakoon node serve-alone {node}",
	replica.WaitFirstBoot: "first boot: waiting for {names}. To bootstrap without waiting, start the other nodes " +
		"with --bootstrap-without {csv}, provided that they form a majority and that the cluster has never run. A " +
		"voter that starts later gets its vote automatically",
	replica.WaitFirstBootAddress: "first boot: waiting for {names}. A node has responded under a member's name, but lists " +
		"itself with another peer URL. Next: give all members the same --initial-cluster, with the same spelling, and " +
		"check that none of its URLs leads to another cluster",
	replica.WaitFirstVoter: "first boot: waiting for the first voter to bootstrap the cluster",
	replica.WaitConfirmation: "first boot: waiting for confirmation from {names}. If a node is permanently lost, " +
		"start this node with --bootstrap-without {csv}",
	replica.WaitVoters: "this node was recovered or restored, and elects no master until it has been joined " +
		"by {count} of the voters {names}. Next: start them with empty directories. " + ServeAlone("{node}"),
	replica.WaitForming: "this cluster was created from existing data, and serves no client until enough voters have " +
		"a copy. It needs {count} more, and also waits for every copy that advances (without a vote: {names}). " +
		"Next: run arakoon status, which shows the progress of the copies and how to end the wait",
	replica.WaitFirstCopy: "this node has no copy of the data yet, and knows no master. Next: start the nodes that have " +
		"the data, and run arakoon status. Only if all of them are lost, " + StartOver,
	replica.WaitStarting: "this node has just started and votes after a response from {names}, or after one " +
		"lease period",

	replica.WaitConflict: "this node has stopped, because its cluster has two conflicting histories: it serves " +
		"nothing and keeps its files. Next: run arakoon status, which lists the histories and the command that " +
		"keeps each one",
	replica.WaitYielded: "this node has stopped, because its history conflicts with another one that continues. Its log " +
		"holds no update of its own since the two parted. It serves nothing and keeps its files. Next: run arakoon status. If the " +
		"other history has lost its majority, run arakoon cluster recover on one of the nodes that have not stopped. " +
		"Once it has a master, stop this node, move its directories to a safe place, and start it with empty ones. " + StopFirst,
	replica.WaitObsoleteComparing: "this node is fenced, because its cluster was recovered as {successor}: it joins " +
		"that cluster automatically unless it holds updates beyond the recovery point",
	replica.WaitObsoleteUnreached: "this node is fenced, because its cluster was replaced by arakoon cluster recover " +
		"or arakoon restore: it serves nothing, keeps its files, and has not reached the recovered cluster since it " +
		"started. Next: start it with a configuration file that lists a node of that cluster, or shut it down. If the " +
		"recovery was given up and no cluster serves, run arakoon cluster recover on a fenced node. If the old " +
		"cluster still serves, or was recovered on a node that this one knows as removed, move this node's " +
		"directories to a safe place and start it with empty ones",
	replica.WaitObsoleteUnmerged: "{detail}",
	replica.WaitRemoved: "this node was removed from the cluster and receives no data. Next: shut it down once the " +
		"change is complete, or run arakoon member add {node}. If another machine has taken its name and has " +
		"failed, run arakoon member promote {node}",
	replica.WaitMisplaced: "the cluster refuses this node, because it lists no member {node} at this node's peer URL. " +
		"Next: check that the peers belong to the right cluster, and compare the URL with etcdctl member list. If the " +
		"member has moved, record its new URL with etcdctl member update. If the URLs differ only in their spelling, " +
		"restart the node",
	replica.WaitStoppedByCall: "this node has created a new cluster, but a running cluster lists it as a member, so it " +
		"has probably lost an earlier disk: it serves nothing and keeps its files. Next: to rejoin that cluster, stop " +
		"the node, move its files to a safe place, and start it again. To keep the new cluster instead: " +
		"arakoon node serve-alone {node}",
	replica.WaitRelocated: "no address in the configuration file matches the log, so this node uses only the " +
		"addresses in the file until a majority there has recorded them. Next: if all machines have moved, start the " +
		"other nodes at their new addresses. If this node is a copy of another cluster's node, stop it and run " +
		"arakoon cluster recover --clone {node}",
	replica.WaitOtherIncarnation: "a node has data from a different history of this cluster, for example from before " +
		"the cluster was recreated: nodes with different histories cannot work together",
	replica.WaitVoteForgotten: "this disk was restored from an older copy and has lost its promises: " + regainsVote,
	replica.WaitVoteRetired: "another disk has replaced this one as a voter, so the node is only a learner. If the " +
		"other disk is gone, run: arakoon member promote {node}",
	replica.WaitVoteNewDisk: "this is not the directory with which the node voted (the disk was wiped or replaced): " +
		regainsVote,
	replica.WaitBallotsExhausted: "this node cannot be elected because the ballot numbers are exhausted: move the " +
		"data to a new cluster",
	replica.WaitDatacentres: "updates are waiting for datacentre {names}: restore one of its voters, or waive the " +
		"datacentre",
	replica.WaitForwarding: "forwarded updates do not reach the master {names}, although its heartbeats arrive. " +
		"Next: check the network from {node} to {names} for a firewall rule or an MTU that drops large packets",
	replica.WaitBehind: "this node is behind the master, and refuses updates and linearizable reads until it has " +
		"caught up. If this persists, check its CPU, disk and network, or reduce the bulk updates",
	replica.WaitLagging: "this node is missing chosen entries and no peer is sending them: check its network " +
		"connections and the other nodes' stores and disks",

	replica.WaitFullIndispensable: diskFull + "It keeps its data, because the cluster has no majority without it" +
		freeSpace,
	replica.WaitFullNoSpaceForSnapshot: diskFull + "Even without its store, it lacks {mebibytes} MiB for a snapshot" +
		freeSpace,
	replica.WaitFullNothingToDelete: diskFull + "It has nothing that it may delete" + freeSpace,
	replica.WaitFullAwaitsPermit: diskFull + "It will delete its store and start again from a snapshot if a master " +
		"confirms that a majority without it is intact. Next: bring back any voter that is down, or free space on " +
		"this disk",
	replica.WaitFullUncompared: diskFull + "It has missed too many elections to compare its history with that of the other " +
		"nodes, so it keeps its store, and needs space for a second one" + freeSpace + ". If that is impossible and the " +
		"other nodes have a master, stop this node, move its files to another disk, and start it with empty directories",

	replica.WaitDiscarded: "this node has deleted its store to free disk space, after the master confirmed that a " +
		"majority without it is intact: waiting for a snapshot",
	replica.WaitDiverged: "this node's state differs from that of the other nodes: its store is being moved aside " +
		"and will be replaced by a snapshot",
	replica.WaitUnverified: "the nodes' states differ and no majority agrees: no node is serving requests. Next: " +
		"keep all files and start all voters. If there is still no agreement, run arakoon status, which lists the " +
		"stores that agree and explains how to choose one",
	replica.WaitSnapshot: "the store is older than the start of the log: waiting for a snapshot. If no other node " +
		"with a store can be brought back, stop the node and run arakoon cluster recover {node}, which shows " +
		"what is left",
	replica.WaitNoSnapshotSource: "the store is missing or older than the start of the log, and there is no other " +
		"node that could send a snapshot. The log holds only the latest updates. Next: stop the node, and put its " +
		"store file back if it was moved or its disk is not mounted. Otherwise only an older state is left: " +
		OlderState,
	replica.WaitDamagedLog: "the log is damaged: the node is recovering the lost entries from the other nodes",
	replica.WaitDamagedOnlyLog: "the log is damaged, and this node is the only voter: it is checking which entries " +
		"are lost. If it remains in this state, stop it and run arakoon cluster recover",
}

// Waiting explains why a node cannot vote, lead or get updates chosen, and names any missing nodes.
// It returns "" if there is no such problem.
func Waiting(st *replica.Status) string {
	w := &st.Wait
	switch w.Reason {
	case "":
		return ""
	case replica.WaitUndecided:
		return Undecided(st.Undecided)
	case replica.WaitRepair:
		return Repair(st)
	default: // the other reasons have a fixed text
	}
	return strings.NewReplacer(
		"{node}", st.Name,
		"{names}", cmp.Or(strings.Join(w.Names, ", "), "none"),
		"{csv}", strings.Join(w.Names, ","),
		"{count}", fmt.Sprint(w.Count),
		"{detail}", w.Detail,
		"{successor}", w.Successor.String(),
		"{mebibytes}", fmt.Sprint(w.Bytes>>20+1),
	).Replace(cmp.Or(waitTexts[w.Reason], string(w.Reason)))
}
