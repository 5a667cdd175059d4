// Command arakoon runs an Arakoon node and provides the commands for clients and operators.
//
// The implementation is in package cli, so that programs with their own user functions can offer
// the same command line.
package main

import "github.com/openvstorage/arakoon-go/cmd/arakoon/cli"

func main() { cli.Main(nil) }
