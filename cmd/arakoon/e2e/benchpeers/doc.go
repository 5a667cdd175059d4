// Package benchpeers is make bench-peers: three nodes of ours, three members of etcd and three nodes of an
// earlier build are up together, and get the same loads in turn. docs/performance.md has the method.
//
//	make bench-peers
//	make bench-peers BENCH="--against bin/arakoon-before --only updates_64,reads_1_own --rounds 3"
//
// It prints tables in Markdown, and writes them to --out with JSON and a picture. The last line counts the goals
// that are met, and has each row as NAME=RATIO_TO_ETCD/RATIO_TO_EARLIER_BUILD.
// Goals are printed, not enforced: the exit code is 1 only if something
// went wrong, as when a store gives a wrong answer.
//
// etcd's client is no dependency of the project. So the program is in a module of its own,
// cmd/arakoon/e2e/etcd/benchpeers, and gives [Main] what it needs of etcd.
//
// The files, in reading order:
//
//	rows.go      what is measured, and the goals
//	main.go      flags, and the course of a run
//	clusters.go  starting the clusters; the earlier build
//	measure.go   rounds, and keeping the clusters from disturbing each other
//	report.go    medians, ratios, tables
//	picture.go   the same as bars
package benchpeers
