package command_test

// These tests are outside package command because they import package model, which imports it.

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

func TestEveryUpdateHasAFootprint(t *testing.T) {
	for _, u := range command.Samples() {
		require.Equal(t, model.UpdateKeys(u), model.UpdateKeys(command.UpdateAs{User: "alice", Update: u}))
	}
	for _, u := range command.UserChanges() {
		require.True(t, model.UpdateKeys(u).Users)
		require.True(t, model.UpdateKeys(command.UpdateAs{User: "alice", Update: u}).Users)
	}
}

// FuzzDecode checks that an accepted update encodes to the same bytes, and that every function on
// updates can handle it.
func FuzzDecode(f *testing.F) {
	for _, u := range command.Samples() {
		f.Add(command.Encode(u))
	}
	f.Add([]byte{1, command.KindSequence, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, input []byte) {
		u, err := command.Decode(input)
		if err != nil {
			if !errors.Is(err, command.ErrMalformed) {
				t.Fatalf("error of another kind: %v", err)
			}
			return
		}
		if again := command.Append(nil, u); !bytes.Equal(again, input) {
			t.Fatalf("not canonical: %x decodes to %#v, which encodes to %x", input, u, again)
		}
		counted := input
		if as, ok := u.(command.UpdateAs); ok {
			counted = command.Encode(as.Update) // Size excludes the identity of the caller
		}
		if len(counted) > command.Size(u)+1 {
			t.Fatalf("%d bytes, but size %d", len(counted), command.Size(u))
		}
		if len(command.Describe(u)) > 64<<10 {
			t.Fatalf("description of %d bytes", len(command.Describe(u)))
		}
		model.UpdateKeys(u)
		_ = command.DefaultLimits().Check(u)
	})
}
