// Package whatif builds the page of a run, and simulates the edits that a reader makes on that page.
// [Simulator.Handle] serves both "arakoon-sim show --serve" and the static site, where it runs as WebAssembly.
//
// The page has no state besides the fragment of its address, which names an original run and lists the edits.
// The edited schedule is parsed and run as on the command line, so a saved file has the same hash.
//
// # Reading order
//
//	address.go    the fragment of the page's address
//	original.go   applying the edits, which produces the text of a schedule
//	simulator.go  parsing and running that text
//	describe.go   converting the result for the page
//	tour.go       reading the scenarios of the static site
//	visit.go      running a scenario for the visitor's page of that site
package whatif
