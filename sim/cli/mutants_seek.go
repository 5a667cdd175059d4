package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
)

// look returns the first seed in which the checks of a bug fire, and all that do; "": there
// is none. One that fails with nothing planted too says nothing.
func (m *mutants) seekSeed(ctx context.Context, b bug) (run string, fired []string) {
	for seed := 1; seed <= m.seek && ctx.Err() == nil; seed++ {
		b.Run = fmt.Sprintf("seed %d", seed)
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

// note writes the new run of a bug into the table.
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
		return fmt.Errorf("%s has no %s", m.table, was)
	}
	return os.WriteFile(m.table, []byte(strings.Replace(string(text), was, is, 1)), 0o644)
}
