package remedy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

var join = Do("stop it, run %s, and then %s",
	Either(Command("add %s", "a"), Do("%s with flags", Command("join %s", "a"))), Command("status"))

func TestAStepKeepsTheCommandsOfItsPartsForEachWayOfStarting(t *testing.T) {
	require.Equal(t, Form{"stop it, run add a, and then status", []string{"add a", "status"}}, join.For(false))
	require.Equal(t, Form{"stop it, run join a with flags, and then status", []string{"join a", "status"}}, join.For(true))
}

func TestSplitFindsTheStepOfAWrappedError(t *testing.T) {
	err := fmt.Errorf("cannot read: %w. Nothing was changed", Wrap(io.EOF, join))
	require.Equal(t, Message{"cannot read: EOF. Nothing was changed", join}, Split(err))
}

func TestSplitDoesNotInterpretText(t *testing.T) {
	require.Equal(t, Message{Problem: `no key "a. Next: b"`}, Split(errors.New(`no key "a. Next: b"`)))
}

func TestAdaptChangesOnlyTheStep(t *testing.T) {
	err := fmt.Errorf("add a: %w", Wrap(io.EOF, join))
	require.Same(t, err, Adapt(err, false))
	require.NoError(t, Adapt(nil, true))
	for _, adapted := range []error{Adapt(err, true), Adapt(Adapt(err, true), true)} {
		require.EqualError(t, adapted, "add a: EOF. Next: stop it, run join a with flags, and then status")
		require.ErrorIs(t, adapted, io.EOF)
	}
}

func TestAnotherProcessRestoresAMessageFromItsText(t *testing.T) {
	var sent, received Steps
	text := sent.Add(Message{"it has failed", join}, true)
	encoded, err := json.Marshal(sent)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(encoded, &received))
	require.Equal(t, Message{"it has failed", Step{join.Flags, join.Flags}}, received.Message(text))
	require.Equal(t, text, Steps(nil).Message(text).String(), "a report without steps must lose no text")
}
