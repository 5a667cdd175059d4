//go:build js && wasm && mutants

// Command simwasm is the simulator of the static site, which .ci/site builds.
package main

import "github.com/openvstorage/arakoon-go/sim/cli/wasm"

// commit is set by the linker.
var commit string

func main() {
	wasm.Main(commit)
}
