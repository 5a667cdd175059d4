package mvccdump

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// If the sum overflowed, the restore would succeed with a revision below that of the dump.
func TestLoader_RejectsARevisionThatCannotBeExceeded(t *testing.T) {
	const highest = mvcc.MaxRestoredRevision - revisionGap
	for revision, valid := range map[int64]bool{highest: true, highest + 1: false, math.MaxInt64: false, -1: false} {
		sent := false
		l := Loader{Now: time.Unix(1, 0), Send: func(_ context.Context, part []byte) error {
			sent = true
			return mvcc.CheckPart(part)
		}}
		err := l.ReadLine(t.Context(), fmt.Sprint(revisionPrefix, revision))
		require.Equal(t, valid, err == nil, "revision %d: %v", revision, err)
		require.Equal(t, valid, sent, "revision %d", revision)
	}
}
