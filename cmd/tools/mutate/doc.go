// Command mutate introduces bugs into copies of the sources, to verify that the simulator and the
// tests detect them.
//
//	mutate overlay       apply the patches to copies of the sources and print the overlay's path
//	mutate edit FILE...  add copies of source files that no patch modifies yet
//	mutate save          regenerate the patches from the edited copies
//	mutate random        apply random mutations and report which check detects each one
//
// # Injected bugs
//
// An injected bug deliberately disables one rule of the implementation and can be enabled at run
// time. The production sources contain no injected bugs. The code for them is in sim/mutants, in
// two forms:
//
//   - One patch per package adds guards, which are conditions that test whether a bug is enabled.
//   - The _files directory contains complete source files: the table of bugs and the functions that
//     enable them.
//
// The overlay command applies the patches to copies of the sources, and "go build -overlay"
// compiles the copies instead of the originals.
//
// To add an injected bug:
//
//  1. Run "mutate overlay".
//  2. Add a guard to the copies in bin/.mutants. Use "mutate edit" if the file has no copy yet.
//  3. Add the bug to the table in sim/mutants/_files/core/bugs.go.
//  4. Run "mutate save".
//  5. Run "arakoon-sim-mutants mutants --seek 1000 NAME" to find a seed that detects the bug.
//
// If a patch no longer applies after a change to the sources, overlay reports the patch and writes
// the rejected hunks to .rej files next to the copies. Apply those hunks manually, remove the .rej
// files, and run "mutate save".
//
// # Random mutations
//
// The injected bugs were chosen by the authors of the checks, so they may share the same blind
// spots. "mutate random" avoids that bias by making small mechanical changes to the consensus and
// storage packages. It forces a condition to true or false, exchanges < and <=, drops a +1 or -1,
// or removes a statement. Each mutation is tested with the simulator first, and then with the tests
// of its package.
//
// A mutation that survives indicates a missing check, a situation that no seed produces, or code
// without an observable effect. Each survivor must be reviewed manually.
//
// All mutations are compiled into a single binary from instrumented copies of the sources in
// bin/.mutated. The copies call package sim/mutants/mutant, which enables the mutation that the
// environment variable ARAKOON_MUTANT selects.
//
// # Reading order
//
//	main.go        the command line
//	tree.go        the original sources, the patches and the patched copies
//	random.go      the command "mutate random"
//	instrument.go  rewriting one file so that each mutation can be enabled at run time
//	changes.go     the packages to mutate, and building the instrumented simulator
//	campaign.go    testing a random sample of mutations
package main
