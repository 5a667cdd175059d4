// Package faults runs three real arakoon processes under load and kills and
// stops them, and judges what the clients saw.
//
//	arakoon-lab torture --kill 20 --kill-all 10 --stop 20 --lease 2s
//
// Two kinds of evidence, both from outside:
//
//   - Counters (counters.go): each client counts up a key of its own. A read that
//     returns less than was known when it was sent is *stale*; an acknowledged
//     value that is gone later is *lost*. This is exact, cheap, and covers the
//     readers that stay connected to a stopped master (pinned.go).
//   - Histories (history.go): all operations on keys that the clients share, cut
//     by round and pair of keys, judged by porcupine against package model. The
//     final reads of everything are part of them.
//
// The last line is machine readable:
//
//	rounds=50 acked=N lost=0 stale=0 porcupine=ok new_master_median=2.10s max=4.30s
//
// With --upgrade the rounds replace the nodes' builds instead (upgrade.go):
//
//	rolled=14 acked=N lost=0 stale=0 refused=0 porcupine=ok
//
// refused are operations that nobody took in ten seconds.
//
// acked counts acknowledged updates; new_master is the time from the SIGKILL of a
// master to the first acknowledged update that was sent after it.
//
// Four more verbs have the same clients and judges. "heal" takes files from one node after the
// other (heal.go), and shows where that must give no vote (unhealed.go); vote is the time from
// the start of the node until it is healthy:
//
//	rounds=20 healed=20 lost=0 stale=0 vote_median_s=S vote_max_s=S acked=N porcupine=ok aims=met
//
// "members" adds, removes and replaces machines (members.go); the gap of a change is the longest
// time in it without an acknowledged update, and an outcome may be unknown only at a killed node:
//
//	changes=11 refused=0 lost=0 gap_median_ms=T gap_max_ms=T stale=0 unknown=0 acked=N aims=met
//
// "functions" builds the code of docs/functions.md with and without one function (functionpage.go), and rolls that
// function in while clients call it (functions.go, functioncallers.go). Then a node goes back, and must end:
//
//	functions calls_refused=N calls_executed=N lost=0 stale=0 digests=equal acked=N porcupine=ok
//
// "tls" has three parts (tls.go). The matrix is package tlsmatrix. In roll, certificates are renewed and the
// CA is replaced, one machine at a time (tlsroll.go); failed counts operations without an answer, and new
// connections that fail at the first try. In move, a cluster in clear text is locked, with two restarts of
// each node (tlsmove.go); an outcome may be unknown only at the node that is being restarted:
//
//	tls matrix=ok cells=N red=0 roll=ok failed=0 handshakes=N roll_acked=N move=ok refused=0 lost=0 stale=0 unknown=N move_acked=N
package faults
