// Command mutate weakens copies of the sources, so that checks can be shown to notice.
//
//	mutate overlay       copies and patches, and prints the path of the overlay
//	mutate edit FILE...  adds copies of sources that have no guard yet
//	mutate save          writes the patches anew, from what was edited in the copies
//	mutate random        changes random places a little, and asks which check notices
//
// # Planted bugs
//
// A planted bug is a rule left out on purpose, behind a switch. The sources of
// production have none of it. What a planted build has besides stands in sim/mutants:
// one patch per directory, which puts the guards ("unless this bug is planted") into
// copies of the sources, and _files, which are whole (the table of bugs, and the switches).
// "go build -overlay" then takes the copies in place of the sources.
//
// So to plant a bug: overlay, edit the copies under bin/.mutants, add its line to
// sim/mutants/_files/core/bugs.go, save, and let "arakoon-sim-mutants mutants --seek 1000 NAME"
// find the seed that shows it. Where a change of a source breaks a patch, overlay
// says which, and leaves what has no place any more beside the copies (.rej): put that
// in by hand, remove the .rej files, and save.
//
// # Random changes
//
// The planted bugs were thought of by people who also wrote the checks. Those of
// "mutate random" were not: each is one of a few small mutations (a condition that is
// always true or never, < for <=, a forgotten +1, a statement that is missing)
// somewhere in the packages that decide and store. The simulator looks for each, then
// the tests of its package. A change that survives is a check that is missing, a
// situation that no seed makes, or code that changes nothing that a client or an
// operator could see; which of them, a person has to say.
//
// All changes are in one binary, which ARAKOON_MUTANT tells which of them to make:
// package mutant has the switches, and a copy of the sources (bin/.mutated) calls
// them.
package main
