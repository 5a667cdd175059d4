//go:build mutants

package core

// A planted build takes sim/mutants over the sources, this file among them: see
// "go doc ./cmd/internal/mutate", or run "make mutants".
var _ = mutantBuildsNeedTheOverlay_see_make_mutants
