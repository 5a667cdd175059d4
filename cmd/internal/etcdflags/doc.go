// Package etcdflags implements "arakoon etcd", which runs a node with the command line and the
// environment variables of etcd 3.5 to 3.7.
//
// # Reading order
//
//	table.go       every flag of etcd, and whether it is mapped, ignored or refused
//	parse.go       reading the command line and the environment
//	configfile.go  reading the YAML file of --config-file
//	translate.go   the pure translation to a config.Config
//	urls.go        the part of the translation for members and addresses
//	tls.go         the part of the translation for TLS
//	selfsigned.go  the certificates of --auto-tls and --peer-auto-tls
//	check.go       the facts for package startup, and carrying out its decision
//	etcddir.go     reading the data directory of etcd
//	convert.go     converting that directory together with the other members
//	stopped.go     the configuration of a stopped member, for commands such as restore
//	command.go     the command, which passes the result to package serve
package etcdflags
