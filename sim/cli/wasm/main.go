//go:build js && wasm && mutants

// Command wasm is the simulator of the static site, which .ci/site builds. It runs in a Web Worker, and
// exposes [whatif.Simulator.Handle] as the JavaScript function simulate.
package main

import (
	"runtime/debug"
	"syscall/js"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/whatif"
)

// commit is set by the linker.
var commit string

func main() {
	// Garbage collection is slow in WebAssembly, which has a single thread.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(512 << 20)

	simulator := whatif.ForSite(commit, inject)
	js.Global().Set("simulate", js.FuncOf(func(_ js.Value, args []js.Value) any {
		return string(simulator.Handle([]byte(args[0].String())))
	}))
	js.Global().Call("simulatorReady")
	select {}
}

func inject(bug string) error {
	core.ClearInjectedBugs()
	if bug == "" {
		return nil
	}
	return core.Inject(bug)
}
