// Package ocamlimport is "arakoon import": it rebuilds what a node of the OCaml Arakoon held, and puts
// that into an empty cluster.
//
//	store, log ─► Replay ─► scratch file ─► Content ─► Into ─► a cluster that runs, or
//	(package ocaml)                                            its nodes, run in this process
//
// The log is executed by the OCaml Arakoon's rules, which aren't those of package kvstore: see
// execute.go. The cluster gets only the outcome, after all input was verified, and gets it as any
// client's updates, so that it is replicated and durable in the usual way.
//
// The files, in reading order:
//
//	reading  replay.go, execute.go, scratch.go, content.go (digests, warnings)
//	writing  into.go, nodes.go, pipe.go
package ocamlimport
