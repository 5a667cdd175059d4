package cli

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// seekSeed searches m.seek seeds for a run that detects the bug b, skipping seeds that also fail without
// the bug. If the table lists a focused run, it searches the runs with the same focus and profile. It returns the run,
// in the format of the bug table, and the checks that failed. The run is "" if no seed detects the bug.
func (m *mutants) seekSeed(ctx context.Context, b bug) (run string, fired []string) {
	listed, _ := parseRunID(strings.TrimPrefix(b.Run, "seed ")) // zero for another kind of run
	for k := 1; k <= m.seek && ctx.Err() == nil; k++ {
		b.Run = "seed " + runID{listed.profile, config.SameFocus(listed.seed, uint64(k))}.String()
		fired, err := b.run(ctx, b.Name)
		if err != nil || !b.detectedBy(fired) {
			continue
		}
		if without, err := b.run(ctx, ""); err == nil && len(without) == 0 {
			return b.Run, fired
		}
	}
	return "", nil
}

// updateTable replaces the run listed for b in the bug table file.
func (m *mutants) updateTable(b bug, run string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	text, err := os.ReadFile(m.table)
	if err != nil {
		return err
	}
	was := fmt.Sprintf("bug(%q, %q", b.Name, b.Run)
	is := fmt.Sprintf("bug(%q, %q", b.Name, run)
	if !strings.Contains(string(text), was) {
		return fmt.Errorf("cannot update the bug table: %s does not contain %s", m.table, was)
	}
	return os.WriteFile(m.table, []byte(strings.Replace(string(text), was, is, 1)), 0o644)
}
