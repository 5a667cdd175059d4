package security

import (
	"context"
	"time"
)

// attack is one way to harm a cluster from outside.
type attack struct {
	name   string
	does   string        // in words
	breaks string        // what it broke, or would, where a bound is missing
	length time.Duration // how long it is played; 0: usualLength
	// begin starts the nodes; nil: all at once, and nobody disturbs them.
	begin func(ctx context.Context, s *stage) error
	// play attacks until ctx ends, or until it has done everything. What it was told or
	// could do though it must not is its error.
	play func(ctx context.Context, s *stage) error
	// open says why a cluster in clear text can't stand it. There it is played only as a control.
	open string
	// etcd gives the nodes ports for etcd's clients.
	etcd bool
	// tlsOnly leaves it out of the list in clear text.
	tlsOnly bool
}

// usualLength is more than two lease periods: a client that is shut out for one is noticed.
const usualLength = 5 * time.Second

// withHandshakes is the length of an attack that takes thousands of slots: under TLS that takes longer.
func withHandshakes(length time.Duration) time.Duration {
	if underTLS() {
		return length + usualLength
	}
	return length
}

var attacks = []attack{
	{name: "nobody", play: greetings,
		does:   "a stranger connects to each port once and leaves",
		breaks: "nothing: where this is red the machine is too busy to judge the others"},
	{name: "large-answers", begin: withValue(31 << 20), play: largeAnswers,
		does:   "8 connections send 250 test-and-sets of a value of 31 MiB each, and read no answer",
		breaks: "every node keeps every answer until the batch is applied, ends without memory, and ends again at each start"},
	{name: "large-reads", begin: withValue(7 << 20), play: largeReads,
		does:   "200 connections ask for a value of 7 MiB 50 times each, one value named 10,000 times by a request, and read no answer",
		breaks: "the master keeps answers that nobody takes"},
	{name: "deaf-watchers", begin: withValue(7 << 20), play: deafWatchers, length: withHandshakes(usualLength),
		does:   "500 connections to each node follow all keys, one of which has 7 MiB, and read nothing",
		breaks: "a node keeps a copy of the content, or a queue of changes, for each"},
	{name: "costly-steps", begin: withValue(7 << 20), play: costlySteps,
		does:   "one sequence of 26 KB has 2,000 test-and-sets of a value of 7 MiB",
		breaks: "nobody's updates go on while it is applied, on any node, and again at each start"},
	{name: "costly-ranges", play: costlyRanges,
		does:   "sequences assert 30,000 times that a range was empty before them, which 30,000 keys of their own or deleted ones are in",
		breaks: "as costly-steps"},
	{name: "requests-at-limits", play: requestsAtLimits,
		does:   "one request after the other is as deep, as long or as large as it may be, or one beyond",
		breaks: "a node ends, or is busy with them alone"},
	{name: "large-updates", play: largeUpdates,
		does:   "40 connections write values of 7 MiB, one after the other",
		breaks: "small updates wait behind all of them"},
	{name: "long-sequences", play: longSequences,
		does:   "20 connections send sequences of as many steps as are allowed, one after the other",
		breaks: "as large-updates, though they take few bytes"},
	{name: "huge-keys", play: hugeKeys,
		does:   "4 connections write, assert, delete and read keys of 1 MiB, and call functions of such names",
		breaks: "what quotes a key, an error or a log line, is as large as the key"},
	{name: "costly-reads", begin: withDeletedKeys, play: costlyReads,
		does:   "100 connections ask for the first key behind 100,000 deleted ones, over and over, and for the number of keys",
		breaks: "reads take the processor from everybody else"},
	{name: "many-reads", play: manyReads,
		does:   "300 connections look for 900 keys at a time, over and over",
		breaks: "each gets a processor for as long as it likes, and what serves everybody waits for all of them"},
	{name: "slow-requests", play: slowRequests,
		does:   "200 connections to each node announce values of 7 MiB and of 150 KiB, and send 100 bytes of it per second",
		breaks: "they hold all the room for large requests, and nobody else may send one"},
	{name: "abandoned-backups", begin: withValue(31 << 20), play: abandonedBackups,
		does:   "300 backups are ordered at each follower, and each client leaves at once",
		breaks: "the copies fill the disks, and the disks' work holds up every update"},
	{name: "repeated-orders", begin: withValue(31 << 20), play: repeatedOrders,
		does:   "40 connections to each node order checkpoints, collapses and backups without end, and read no answer",
		breaks: "the nodes do nothing else"},
	{name: "dropped-masters", play: droppedMasters,
		does:   "20 connections to each node tell it to step down as master, without end",
		breaks: "each new master goes at once, and nobody is served"},
	{name: "endless-statistics", play: endlessStatistics,
		does:   "300 connections ask the master for its statistics without end",
		breaks: "newcomers wait until all of them are added up"},
	{name: "repeated-hellos", play: repeatedHellos,
		does:   "a stranger says a valid hello as each node to each other one, every 5 ms",
		breaks: "nodes close the connections of their real peers, and no majority holds"},
	{name: "half-hellos", play: halfHellos,
		does:   "500 connections to each messaging port say half a hello, or a whole one and then nothing, while all nodes lose their connections once",
		breaks: "real peers find no place"},
	{name: "endless-questions", play: endlessQuestions,
		does:   "a stranger asks each node, as each of its peers, who it is: 256 times on a connection, 20 at a time, each made anew",
		breaks: "the nodes answer, and have time for nothing else"},
	{name: "forged-genesis", begin: forgedGenesis, play: nothing, length: time.Second,
		does:   "a stranger tells the nodes of a new cluster, as a peer, that the cluster began without them",
		breaks: "no node is a voter, for good"},
	{name: "forged-genesis-replaced", play: forgedGenesisReplaced,
		does:   "the same at a node that comes back with an empty disk",
		breaks: "the node belongs to a cluster that doesn't exist, and never catches up"},
	{name: "announced-addresses", play: announcedAddresses,
		does:   "a stranger announces its own address for each node, with that node's disk or a new one, and for new names, while a node restarts",
		breaks: "the nodes talk to the stranger and not to each other, and tell it the identities"},
	{name: "announced-for-the-dead", play: announcedForTheDead, length: 13 * time.Second,
		open:   "without TLS nothing tells it from the machine that replaces that node. Next: arakoon tls init",
		does:   "the same for a member that has been down for a lease period, by a stranger that also listens at its address, with every certificate but that node's",
		breaks: "the stranger learns the identities and the data, and gets that node's vote"},
	{name: "last-ballot", play: lastBallot,
		does:   "somebody who has a dead node's address (under TLS: and its key) learns the identities, and proposes as that node in the last ballot there is",
		breaks: "there is never a master again"},
	{name: "long-lease", play: longLease,
		does:   "the same stranger asks for a lease of an hour, in the last ballot and in the next one",
		breaks: "nobody else may become master for an hour, also after a restart"},
	{name: "greedy-peer", play: greedyPeer,
		does:   "the same stranger asks for the whole log and the whole store, over and over, and reads no answer",
		breaks: "the nodes keep what they have for it in memory, or do nothing else"},
	{name: "forged-value", play: forgedValue,
		open:   "only TLS can show which node speaks. Next: arakoon tls init",
		does:   "a stranger that knows the identities declares a value chosen that nobody proposed, as a dead node, with every certificate but that node's",
		breaks: "the nodes apply it"},
	{name: "idle-clients", play: idleClients, length: withHandshakes(usualLength),
		does:   "1,500 connections to each client port say which cluster they want, and then nothing",
		breaks: "nobody else gets a place"},
	{name: "idle-machines", play: idleMachines, length: withHandshakes(usualLength),
		does:   "the same from 500 addresses, each of which holds as few as an honest client",
		breaks: "honest clients lose their places, or get none"},
	{name: "busy-clients", play: busyClients, length: withHandshakes(8 * time.Second),
		does:   "as many, each with an order under way: a checkpoint, then a backup",
		breaks: "a connection that waits for an order is taken for busy, and keeps its place"},
	{name: "silent-connections", play: silentConnections, length: withHandshakes(8 * time.Second),
		does:   "1,500 connections to each port of each node say nothing at all, or begin a request and never end it",
		breaks: "nobody else gets a place, operators neither"},
	{name: "endless-polls", play: endlessPolls,
		does:   "60 connections to each admin port ask for status pages, metrics and profiles without end; half of them read no answer",
		breaks: "operators get no answer, and the nodes do nothing else"},
	{name: "noise-for-peers", play: noiseForPeers,
		does:   "8 connections at a time send random bytes to the messaging ports",
		breaks: "the node's log grows by 200 bytes for each, and takes the disk of the data"},
	{name: "noise-with-names", play: noiseWithNames,
		does:   "hellos with a new name each time, prologues with a new cluster each time, requests that aren't any",
		breaks: "as noise-for-peers: each gives the log a line that it hasn't had"},
	{name: "deaf-etcd-clients", etcd: true, begin: withEtcdKeys, play: deafEtcdClients,
		does:   "100 connections to each etcd_port watch or read 4 MiB of keys on 20 streams each, and take no answer",
		breaks: "a node keeps the answers, and nobody else gets one"},
	{name: "idle-etcd-streams", etcd: true, begin: withEtcdKeys, play: idleEtcdStreams, length: withHandshakes(usualLength),
		does:   "1,500 connections to each etcd_port watch a key that never changes, or begin calls and send no request",
		breaks: "a connection with an open stream is taken for busy, and nobody else gets a place, at the client port neither"},
	{name: "many-etcd-streams", etcd: true, begin: withEtcdKeys, play: manyEtcdStreams,
		does:   "6 connections to each etcd_port open 8,000 streams each, and announce 2 MiB on them, or ask for all keys and reset them at once",
		breaks: "each stream takes memory or a processor"},
	{name: "huge-etcd-messages", etcd: true, begin: withEtcdKeys, play: hugeEtcdMessages,
		does:   "40 connections to each etcd_port send messages of 8 MiB, and transactions of a million empty operations, one after the other",
		breaks: "each takes fifty times its length in memory, and all processors to decode"},
	{name: "curious-stranger", tlsOnly: true, begin: withRelays, play: curiousStranger,
		open:   "in clear text everybody on the way reads along. Next: arakoon tls init",
		does:   "a stranger without a valid certificate asks all ports in every way, listens at a dead node's addresses, and records what clients and nodes send",
		breaks: "it learns the cluster's id and incarnation, keys and values"},
	{name: "endless-handshakes", tlsOnly: true, play: flood(fullHandshakes, 0), length: floodLength,
		does:   "a stranger at the clients' own address makes handshakes without a certificate at every port, without end, while a node restarts",
		breaks: "handshakes take all processors, and newcomers wait behind them"},
	{name: "endless-handshakes-spread", tlsOnly: true, play: flood(fullHandshakes, 500), length: floodLength,
		does:   "the same from 500 other addresses",
		breaks: "as endless-handshakes"},
	{name: "client-hellos", tlsOnly: true, play: flood(clientHellos, 0), length: floodLength,
		does:   "500 connections to every port, from the clients' own address, send a recorded ClientHello and then nothing, while a node restarts",
		breaks: "the node computes for each and the stranger for none, and newcomers lose their slots"},
	{name: "client-hellos-spread", tlsOnly: true, play: flood(clientHellos, 500), length: floodLength,
		does:   "the same from 500 other addresses",
		breaks: "as client-hellos"},
	{name: "no-handshakes", tlsOnly: true, play: flood(silence, 0), length: floodLength,
		does:   "500 connections to every port, from the clients' own address, never begin a handshake, while a node restarts",
		breaks: "they hold all slots for handshakes"},
	{name: "no-handshakes-spread", tlsOnly: true, play: flood(silence, 500), length: floodLength,
		does:   "the same from 500 other addresses",
		breaks: "as no-handshakes"},
	{name: "costly-chains", tlsOnly: true, play: flood(costlyChains, 0), length: floodLength,
		does:   "a stranger at the clients' own address shows every port chains of P-521 certificates that all sign each other, short ones and ones of 200 KiB, while a node restarts",
		breaks: "a node checks 100 signatures for each, and newcomers wait behind them"},
	{name: "costly-chains-spread", tlsOnly: true, play: flood(costlyChains, 500), length: floodLength,
		does:   "the same from 500 other addresses",
		breaks: "as costly-chains"},
}

// nothing is what an attack does that harms while the nodes begin.
func nothing(context.Context, *stage) error { return nil }
