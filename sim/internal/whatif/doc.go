// Package whatif builds the page of a run, and simulates the edits that a reader makes on that page.
// [Simulator.Handle] serves both "arakoon-sim show --serve" and the static site, where it runs as WebAssembly.
//
// The page has no state besides the fragment of its address (address.go), which names an original run and
// lists the edits. original.go applies the edits and produces the text of a schedule. simulator.go parses and
// runs that text like the command line does, so a saved file has the same hash. describe.go converts the
// result for the page, and tour.go reads the guided scenarios of the static site.
package whatif
