// Package cli is the command arakoon: the node, and every verb that clients and operators use. [Main] runs it.
//
//	arakoon dev                               a cluster on this machine, to try things
//	arakoon server --config F --node N        one node
//	arakoon get | set | delete | …            clients
//	arakoon status | who-master | …           operators
//	arakoon --node N -config F                Arakoon's own forms, as scripts have them
//
// main.go looks at the first argument: Arakoon's own options go to
// arakoon_parse.go (left to right, the last action counts) and arakoon_run.go
// (its outputs and exit codes), everything else to the verbs of root.go.
//
// Data goes to standard output, everything else to standard error. Errors name
// the cause and the next step; exit.go has the exit codes.
//
//	arguments ─► run ─► a verb, or ─┬─► realnet.Start   runs a node
//	                    runArakoon  ├─► client, remote  a node's client port
//	                                ├─► adminport       a node's admin port
//	                                └─► offline         a node's files
//
// The files, in reading order:
//
//	all verbs        main.go, root.go, app.go, connect.go, exit.go, input.go, output.go, version.go
//	the file         configverbs.go
//	running a node   server.go, single.go, refuse.go, fileadvice.go, crash.go
//	keys and values  dataverbs.go, listverbs.go, watchverb.go, sequenceverb.go
//	dumps            dump.go, loadverb.go, importverb.go, target.go
//	the cluster      clusterverbs.go, order.go, masterverbs.go, localityverbs.go, memberverbs.go
//	TLS and roles    tlsverbs.go, tlsshow.go, userverbs.go
//	features         featureverbs.go
//	speed            benchverb.go
//	one node         nodeverbs.go, nodestatus.go, remote.go
//	files, offline   logverb.go, storeverbs.go, proveverb.go
//	a local cluster  dev.go, tour.go
//	Arakoon's forms  arakoon_options.go, arakoon_parse.go, arakoon_run.go, arakoon_remote.go,
//	                 arakoon_node.go, arakoon_store.go, arakoon_head.go
package cli
