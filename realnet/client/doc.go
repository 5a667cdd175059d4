// Package client talks to an Arakoon cluster. It needs the standard library only.
//
//	c, err := client.New(client.Config{
//		Cluster: "ricky",
//		Nodes: []client.Node{
//			{Name: "arakoon_0", Addresses: []string{"10.0.0.1:26400"}},
//			{Name: "arakoon_1", Addresses: []string{"10.0.0.2:26400"}},
//			{Name: "arakoon_2", Addresses: []string{"10.0.0.3:26400"}},
//		},
//	})
//	defer c.Close()
//	err = c.Set(ctx, "key", []byte("value"))
//	value, err := c.Get(ctx, "key") // errors.Is(err, client.ErrNotFound)
//
// New checks its arguments and does nothing else: connections are made when they
// are needed. A Client is safe for any number of goroutines and is fastest when
// they share it, because their requests then travel together.
//
// # The master
//
// Updates and consistent reads go to the master, which the Client finds and
// follows. While there is none it asks again, with growing pauses, until there
// is one or the context ends. So give every call a deadline: a call without one
// waits for as long as the cluster is down. An update that has been sent waits for
// Config.AnswerTimeout at most.
//
// # Members
//
// From its first call on the Client asks the cluster for its members, every second and
// whenever it can't find the master. So it outlives all machines of Config.Nodes; a new
// Client needs one of them. With servers that don't tell, it keeps to Config.Nodes.
//
// # Watches
//
//	var config client.Copy
//	for batch, err := range c.Watch(ctx, "config/", client.Place{}) {
//		if err == nil && config.Apply(batch) {
//			use(config.Entries)
//		}
//	}
//
// # TLS and roles
//
//	cfg.TLS, err = client.LoadTLS("ca.crt", "alice.crt", "alice.key")
//
// The certificate's name is the user's. A call for which the user lacks a role ends with ErrDenied. A
// mistake in the set-up of TLS that most nodes agree on ends a call at once, with ErrTLS.
//
// # What is repeated, and what isn't
//
// Reads are repeated elsewhere when a connection breaks or a node is silent. An
// update is repeated only if it certainly was not executed: it was never sent,
// or the node said that it is not the master, or too busy to queue it. In any
// other case (the connection broke after it was sent, the context ended, the
// master lost its role while the update was under way) the caller gets
// ErrOutcomeUnknown, and only the caller can know what to do: read and compare,
// or repeat it if doing it twice is harmless.
//
// # Reading the code
//
// The way of an update:
//
//	Set ─► onMaster ─► pool.get ─► conn.do ─► queue ─► writeLoop ─► node
//	        │    ▲                    ▲                              │
//	        ▼    │ master             └─── deliver ◄── readLoop ◄────┘
//	        finder ◄── nodes ── directory
//
// The files, in reading order:
//
//	client.go             Config, New, Close
//	calls.go              one method per command
//	sequence.go, scan.go  atomic sequences; iteration by pages
//	watch.go              following a prefix
//	tls.go, users.go      certificates; users and their roles
//	features.go           what a cluster may turn on
//	retry.go              where a request goes, and when it is retried
//	master.go             finding the master
//	members.go, health.go the membership and its own health, as a node reports them
//	directory.go          the known nodes, which follow the membership
//	pool.go               the connections to one node
//	conn.go               one pipelined connection
//	usertimeout_*.go      its TCP time-out
//	errors.go             the errors
package client
