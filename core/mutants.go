//go:build mutants

package core

// A build with injected bugs needs an overlay, generated from sim/mutants, that replaces this file.
// This reference is deliberately undefined so that a build without the overlay fails. Run "make
// mutants", or see "go doc ./cmd/tools/mutate".
var _ = mutantBuildsNeedTheOverlay_see_make_mutants
