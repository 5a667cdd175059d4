// Package clustercmd implements the commands that inspect and operate a running cluster.
//
// # Reading order
//
//	status_cmd.go     status, which prints the verdict of package diagnosis
//	status_query.go   the queries behind status
//	status_lines.go   the lines above and below the table
//	nodestatus.go     status NODE
//	readiness.go      the readiness checks of status NODE
//	top_cmd.go        top
//	ping_cmd.go       the former command ping
//	master_cmd.go     cluster master
//	member_cmd.go     member
//	node_cmd.go       node
//	canstop.go        the waiting of node can-stop
//	locality_cmd.go   the group cluster, and cluster locality
//	bootstrap_cmd.go  cluster bootstrap
//	chart_cmd.go      the hidden command that the jobs of the Helm chart run
//	feature_cmd.go    cluster features
//	ui_cmd.go         status --web
package clustercmd
