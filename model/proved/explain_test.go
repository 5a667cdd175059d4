package proved

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func plainExplanation() *Explanation {
	return &Explanation{Format: func(_ string, value any) string { return fmt.Sprint(value) }}
}

func TestFalseGuardShowsTheActualAndTheRequiredValue(t *testing.T) {
	s := Init(nil)
	s.Clock.Set(1, 100)
	s.Promised.Set(2, 7)
	s.DiskPromise.Set(2, 7)
	s.Announced.Set(7, 3)
	s.Accepted.Edit(2).Set(1, 7)
	s.Value.Edit(2).Set(1, 9)
	s.Accepted.Edit(2).Set(2, 4)
	s.Master.Set(3, true)
	for _, c := range []struct {
		step Action
		want []string
	}{
		{Restart{N: 1, T: 1000, End: 620}, []string{"end - clock[1] is 520, but must be at least 1040 (26 * t / 25)"}},
		{Restart{N: 2, B: 4}, []string{"b is 4, but must be at least 7 (diskPromise[2])"}},
		{Restart{N: 2, B: 8}, []string{"b is 8, but must be at most 7 (promised[2])"}},
		{LearnCommit{N: 2, B: 7, K: 3}, []string{"accepted[2][2] is 4, but must be 7 (b)"}},
		{Switch{N: 3}, []string{"master[3] is true, but must be false"}},
		{Switch{N: 1, E: 5}, []string{"e is 5, but must be 0 (lastEpoch)", "epochEnd[5] is 0, but must differ from 0"}},
	} {
		x := plainExplanation()
		c.step.Explain(s, c.step.Check(s), x)
		require.Equal(t, c.want, x.Unmet)
	}
}

func TestFalsePropertyShowsItsCounterexampleWithinTheFocus(t *testing.T) {
	s := runScript(func(*State, Action) {})
	s.Value.Edit(1).Set(1, 555)
	s.Value.Edit(1).Set(2, 5)
	p := Theorems[slices.IndexFunc(Theorems, func(p Property) bool { return p.Name == "T_CommittedIsChosen" })]
	x := plainExplanation()
	p.Explain(s, &Focus{Inst: []Inst{2}}, x)
	require.Equal(t, []string{fmt.Sprintf("value[1][2] is 5, but must be %d (proposal[4][2])", reconfigure)}, x.Unmet)
	require.Contains(t, x.Facts, fmt.Sprintf("commit[1] = %d: The commit index.", s.Commit.At(1)))
}
