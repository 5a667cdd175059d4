// Package client is the Go client for Arakoon, a replicated key-value store. It has no dependencies
// outside this module and the standard library.
//
// Create a [Client] with [New] and share it between goroutines:
//
//	c, err := client.New(client.Config{
//		Endpoints: []string{"10.0.0.1:4000", "10.0.0.2:4000", "10.0.0.3:4000"},
//	})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//
//	err = c.Set(ctx, "key", []byte("value"))
//	...
//	value, err := c.Get(ctx, "key")
//	if errors.Is(err, client.ErrNotFound) {
//		...
//	}
//
// New only validates the configuration. Connections are opened on demand. A Client is safe for
// concurrent use, and sharing one is faster than creating several, because concurrent requests are
// pipelined and written in batches.
//
// The address of one node is sufficient. The Client learns the cluster ID and the other members from
// the first node that responds, and from then on uses only nodes with that ID. Set [Config.Cluster] to
// make sure that a wrong address cannot lead to another cluster.
//
// # Master discovery and timeouts
//
// Updates and consistent reads are sent to the master (the leader of the cluster). The Client finds
// the master automatically and follows it when it changes. While there is no master, the Client
// retries with increasing delays until one is elected or the context is done. Give every call a
// deadline, because a call without one blocks for as long as the cluster is down. Once an update
// has been sent, the wait for its response is also limited by [Config.ResponseTimeout].
//
// If the master is silent for [Config.ProbeDelay], the Client asks the nodes who the master is. It
// keeps waiting for a master that is only slow, and leaves a frozen or partitioned master as soon as
// another node has taken over.
//
// # Retries and unknown outcomes
//
// A read is retried when its connection fails or the node stops responding. An update is retried
// only if it is certain not to have been executed, for example because it was never sent or because
// the node reported that it is not the master or is too busy to queue the update.
//
// If the connection fails after an update was sent, the context is done before the response
// arrives, or the master loses its role while the update is in flight, the call returns
// [ErrOutcomeUnknown]. The update may have been executed, or may still be executed later. The
// caller must decide how to proceed: it can retry an idempotent update, or read the key to check
// the result.
//
// # Membership changes
//
// Once it is in use, the Client refreshes the list of cluster members periodically (see
// [Config.MembersPeriod]) and whenever it cannot find the master. A running Client therefore keeps
// working after all of the machines in its [Config] have been replaced, although a new Client
// must be able to reach at least one of them. If [Config.FixedNodes] is set or the servers do not
// report their membership, the Client uses only the configured nodes.
//
// A Client follows its cluster to the successor that a recovery or a restore creates, but never moves
// to an unrelated cluster with the same ID (see [ErrWrongCluster]).
//
// # Watches
//
// [Client.Watch] streams the changes to all keys with a given prefix. A [Copy] applies these
// changes to a local map:
//
//	var config client.Copy
//	for batch, err := range c.Watch(ctx, "config/", client.ResumeToken{}) {
//		if err != nil {
//			return err
//		}
//		if config.Apply(batch) {
//			use(config.Entries)
//		}
//	}
//
// # TLS and access control
//
// Use [LoadTLS] to configure TLS from PEM files:
//
//	cfg.TLS, err = client.LoadTLS("ca.crt", "alice.crt", "alice.key")
//
// The name in the client certificate identifies the user. A call fails with [ErrDenied] if the user
// does not have the required role. If no node responds and a majority of them are unreachable
// because TLS is misconfigured, calls fail immediately with [ErrTLS] instead of retrying.
//
// A user can also be identified by [Config.Token], or by a password with [LogIn].
//
// # Administration
//
// [Client.Admin] returns an [Admin], whose methods inspect nodes and manage users, roles and features.
// Package [clusterinfo] defines the types of their arguments and results. An application that only
// reads and updates data needs neither.
//
// # Implementation
//
// An update takes the following path:
//
//	Set ─► onMaster ─► pool.get ─► conn.do ─► queue ─► writeLoop ─► node
//	        │    ▲                    ▲                              │
//	        ▼    │ master             └─── deliver ◄── readLoop ◄────┘
//	        finder ◄── nodes ── directory
//
// # Reading order
//
//	client.go             Config, New and Close
//	calls.go              one method per read and update
//	sequence.go, scan.go  atomic sequences and paginated iteration
//	limits.go             checking the limits of a request before it is sent
//	watch.go, copy.go     watches, and a local map that follows one
//	tls.go, login.go      certificates and passwords
//	admin.go              Admin, and its commands for nodes
//	admin_users.go        the commands for users and roles
//	admin_features.go     the commands for optional features
//	admin_load.go         the commands for bulk loads
//	retry.go              request routing and retries
//	endpoints.go          learning the cluster ID and node names from addresses
//	incarnation.go        distinguishing clusters that have the same ID
//	master.go             master discovery
//	watchdog.go           leaving a silent node once another one is the master
//	members.go            requesting and decoding the membership
//	directory.go          the set of known nodes, updated from the membership
//	pool.go               the connection pools of a node
//	conn.go               a pipelined connection
//	usertimeout_linux.go  the TCP user timeout
//	usertimeout_other.go  its absence on other systems
//	errors.go             error values and types
package client
