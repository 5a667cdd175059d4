// Package security sets hostile clients and peers on three real processes whose memory
// is limited, beside well-behaved clients that write and read all the time.
//
//	arakoon-lab attack                        all of them, one after the other, each on a new cluster
//	arakoon-lab attack --only idle-clients    one, or several with commas
//	arakoon-lab attack --list                 what each does, and what it would break
//	arakoon-lab attack --control --only NAME  one that only TLS stops, in clear text: it must be red
//
// With ARAKOON_TEST_TLS set (make attack TLS=1) the clusters are locked as "arakoon tls init" does it. An
// attacker then has a user's valid certificate, at every port, unless its attack says otherwise.
//
// Each attack prints one line:
//
//	attack=idle-clients acked=812 longest_gap_s=0.31 rss_max_mb=92 disk_max_mb=194 ended=0 verdict=ok
//
// acked counts acknowledged updates of the well-behaved clients; longest_gap_s is the
// longest time for which any of them was not served; memory and disk are those of the
// node that took most. A red one says below its line what happened, where the logs are,
// and what plays it again. The last line is machine readable:
//
//	attacks played=16 red=0
//
// The rules, the same for all, are in judge.go: nobody else waits for longer than a
// lease period, no node ends or takes more memory, disk or log lines than it may, and
// when all nodes have been killed and started again they serve within seconds, with
// equal digests and everything that was acknowledged.
//
// Where to read: attacks.go is the table; the attacks are in a file per kind (answers, watchers,
// work, orders, connections, noise, identities, addresses, ballots, impostors, curious, floods, etcd).
// client.go, grpc.go, peer.go and listen.go speak the protocols for them, credentials.go has their
// certificates. stage.go has the cluster of one attack, bystanders.go the well-behaved clients.
//
// All nodes end with the command, however it ends, and it ends by itself.
package security
