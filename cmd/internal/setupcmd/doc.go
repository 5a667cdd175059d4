// Package setupcmd implements the commands that configure a cluster and install it on its machines.
//
// # Reading order
//
//	init_cmd.go     init, which writes the configuration file and the certificates
//	bundle_cmd.go   bundle, which packs the files for one machine or user
//	install_cmd.go  install, which unpacks a bundle
//	config_cmd.go   config, which checks the configuration file and adds nodes to it
//	env_cmd.go      env, which prints the environment variables for clients
package setupcmd
