// Package cli implements the arakoon command, which runs a node and provides the commands for
// clients and operators. Call [Main] from your own main package to build an arakoon binary that
// contains user functions.
//
//	arakoon dev                               run a local cluster for development
//	arakoon server --config F --node N        run a node
//	arakoon get | set | delete | …            read and write keys
//	arakoon status | who-master | …           inspect and operate a cluster
//	arakoon --node N -config F                legacy command line of the OCaml Arakoon
//
// If the first argument is an option of the OCaml Arakoon, arakoon_parse.go parses the command line
// and arakoon_run.go runs it, with the OCaml Arakoon's output and exit codes. All other command
// lines go to the cobra command tree in root.go.
//
// Commands write data to standard output and everything else to standard error. An error message
// states the cause and the next step. The exit codes are defined in exit.go.
//
//	arguments ─► run ─► a command, or ─┬─► realnet.Start   runs a node
//	                    runArakoon     ├─► client, remote  a node's client port
//	                                   ├─► adminclient     a node's admin port
//	                                   └─► offline         a node's files
//
// # Reading order
//
//	shared code          main.go, root.go, app.go, connect.go, exit.go, input.go, output.go, version.go
//	setting up           init_cmd.go, install_cmd.go, bundle_cmd.go, bootstrap_cmd.go, env_cmd.go
//	configuration file   config_cmd.go
//	running a node       server.go, single.go, startup_error.go, fileadvice.go, crash.go
//	keys and values      keyspace.go, data_cmd.go, list_cmd.go, watch_cmd.go, sequence_cmd.go
//	dumps and imports    dump.go, load_cmd.go, import_cmd.go, atomic_file.go
//	backups              backup_cmd.go, backup_create_cmd.go, backup_download.go, remote_backup.go,
//	                     backup_list_cmd.go, progress.go
//	cluster operations   cluster_cmd.go, admin_request.go, master_cmd.go, locality_cmd.go, member_cmd.go
//	TLS and roles        tls_cmd.go, tlsshow.go, user_cmd.go
//	optional features    feature_cmd.go
//	shell completion     completion.go
//	benchmark            bench_cmd.go
//	node maintenance     node_cmd.go, nodestatus.go, remote.go
//	offline tools        log_cmd.go, store_cmd.go, prove_cmd.go
//	development cluster  dev.go, demo.go
//	legacy command line  arakoon_options.go, arakoon_parse.go, arakoon_run.go, arakoon_remote.go,
//	                     arakoon_node.go, arakoon_store.go, arakoon_head.go
package cli
