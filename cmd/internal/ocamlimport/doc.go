// Package ocamlimport implements "arakoon cluster import". It reconstructs the data of an OCaml Arakoon
// node and writes it to an empty cluster.
//
//	store, log ─► Replay ─► scratch file ─► Content ─► Import ─► a running cluster, or
//	(package ocaml)                                              its nodes, run in this process
//
// The log is executed with the semantics of the OCaml Arakoon, which differ from those of package
// kvstore (see execute.go). Only the final state is written to the cluster, and only after all
// input has been verified. It is sent as ordinary client updates, so it is replicated and made
// durable in the usual way.
//
// The files, in reading order:
//
//	reading  replay.go, execute.go, scratch.go, content.go (digests, warnings)
//	writing  cluster.go, nodes.go, pipe.go
package ocamlimport
