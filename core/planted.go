//go:build planted

package core

// A planted build takes sim/planted over the sources, this file among them: see
// "go doc ./cmd/internal/mutate", or run "make mutants".
var _ = plantedBuildsNeedTheOverlay_see_make_mutants
