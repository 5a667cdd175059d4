package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

func TestLedger_OnlyAnUnreadableEntryExtendsItsSegment(t *testing.T) {
	l := NewLedger(0)
	l.EverDamaged = true
	log := &ChosenLog{Exceptions: exception.Uses{}}
	records := []core.Record{{Kind: unreadableNotice, Instance: 5}, {Kind: unreadableNotice + 1, Instance: 9}}
	require.Nil(t, l.Add(&Batch{Segment: 1, Number: 1, Records: records}, log))
	require.Nil(t, l.Add(&Batch{Segment: 2, Number: 2}, log))
	require.EqualValues(t, 5, l.Extents[1].LastUnreadable)
	require.Zero(t, l.Extents[2].LastUnreadable)
}
