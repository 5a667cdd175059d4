// Command arakoon is the node and every command that clients and operators use. All of it is in
// package cli, so that a program with user functions of its own can be the same command.
package main

import "github.com/openvstorage/arakoon-go/cmd/arakoon/cli"

func main() { cli.Main(nil) }
