package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfirm_CountsOnlyResponsesToThisProcessAndBallot(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Confirmed)
		confirmed bool
	}{
		"the request":       {func(*Confirmed) {}, true},
		"a later request":   {func(m *Confirmed) { m.Number++ }, true},
		"an older request":  {func(m *Confirmed) { m.Number-- }, false},
		"an earlier ballot": {func(m *Confirmed) { m.B.Round-- }, false},
		"another process":   {func(m *Confirmed) { m.Origin++ }, false},
	} {
		s := soloAt(t).leads()
		effects := s.step(AskVoters{Number: 5})
		require.Empty(t, effects.Append, "a confirmation needs no disk")
		require.False(t, s.n.Confirmed(5, 0), "the lease does not suffice")
		response := Confirmed(*sent[*Confirm](effects.Send))
		c.change(&response)
		s.hear(1, &response)
		require.Equal(t, c.confirmed, s.n.Confirmed(5, 0), name)
	}
}

func TestConfirm_IsWithheldAfterAHigherPromise(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
	require.Nil(t, sent[*Confirmed](s.hear(1, &Confirm{B: b1, Number: 1}).Send))
	require.NotNil(t, sent[*Confirmed](s.hear(2, &Confirm{B: b2, Number: 1}).Send))
}

func TestConfirm_ALearnerConfirmsNothing(t *testing.T) {
	s := newSoloLearner(t)
	s.n.acceptor.promised = b1
	require.Zero(t, s.n.CountedPromise())
}
