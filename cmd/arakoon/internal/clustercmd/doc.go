// Package clustercmd implements the commands that inspect and operate a running cluster.
//
// # Reading order
//
//	cluster_cmd.go    status, ping, who-master and drop-master
//	status_lines.go   the lines of status about security and backups
//	master_cmd.go     master
//	member_cmd.go     member
//	node_cmd.go       node
//	nodestatus.go     node status
//	locality_cmd.go   the group cluster, and cluster locality
//	bootstrap_cmd.go  cluster bootstrap
//	feature_cmd.go    feature
//	ui_cmd.go         ui
package clustercmd
