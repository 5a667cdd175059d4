// Package cli implements the arakoon command, which runs a node and provides the commands for
// clients and operators. Call [Main] from your own main package to build an arakoon binary that
// contains user functions.
//
//	arakoon dev                               run a local cluster for development
//	arakoon server --config F --node N        run a node
//	arakoon get | set | delete | …            read and write keys
//	arakoon status | member | …               inspect and operate a cluster
//	arakoon --node N -config F                legacy command line of the OCaml Arakoon
//
// This package holds only the global flags, the help and the dispatch. If the first argument is an
// option of the OCaml Arakoon, package legacy runs the command line. All other command lines go to a
// tree of cobra commands.
//
// # Reading order
//
//	main.go        dispatch, and the exit code
//	commands.go    the list of commands
//	former.go      the former names of commands
//	root.go        the global flags, the help, and the conventions that all commands share
//	completion.go  shell completion
//	version.go     the version command
//
// # Packages
//
// The commands are in cmd/internal, with one package for each subject:
//
//	serve        running a node
//	devcmd       a local cluster for development
//	setupcmd     configuration files and installation
//	datacmd      reading and writing keys
//	transfercmd  loading dumps, and importing from the OCaml Arakoon
//	clustercmd   status, leadership, membership and node maintenance
//	accesscmd    certificates, users and roles
//	backupcmd    taking and examining backups
//	recovercmd   starting a new cluster from survivors or from a backup
//	offlinecmd   examining the files of a node
//	legacy       the command line of the OCaml Arakoon
//
// They share these packages:
//
//	term      flags, output, errors and exit codes
//	connect   finding the cluster and connecting to it
//	remote    maintenance requests to one node
//	datafile  opening store files and output files
//	dump      the text format of dumps
//
// To add a command, write a function that takes a *term.App and returns a *cobra.Command, in a new file
// in the package of its subject. Then add it to the list in commands.go, or to its group.
//
// The tests of this package run whole command lines. Each subject's package has its own unit tests.
package cli
