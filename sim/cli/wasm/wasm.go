//go:build js && wasm && mutants

// Package wasm connects the simulator to the Web Worker of the static site.
package wasm

import (
	"runtime/debug"
	"syscall/js"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/whatif"
)

// Main exposes [whatif.Simulator.Handle] as the JavaScript function simulate, and never returns.
func Main(commit string) {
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
