package ahead

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// numbered produces the given number of pieces and then the error in the argument end. The length of a piece
// reveals its number.
func numbered(pieces int, end error, calls *int) func() ([]byte, error) {
	memory := make([]byte, BatchBytes)
	return func() ([]byte, error) {
		*calls++
		if *calls > pieces {
			return nil, end
		}
		return memory[:BatchBytes/4+*calls], nil
	}
}

func TestReader_ReturnsEveryPieceBeforeTheError(t *testing.T) {
	for _, end := range []error{io.EOF, errors.New("unreadable")} {
		for pieces, processors := range map[int]int{0: 8, 1: 8, 3: 2, 4: 8, 5: 8, 11: 8} {
			calls := 0
			r := start(numbered(pieces, end, &calls), processors)
			for number := 1; number <= pieces; number++ {
				piece, err := r.Next()
				require.NoError(t, err)
				require.Equal(t, BatchBytes/4+number, len(piece))
			}
			_, err := r.Next()
			require.Equal(t, end, err)
			r.Stop()
			require.Equal(t, pieces+1, calls)
		}
	}
}

func TestReader_ProducesTwoBatchesForAStalledConsumerUnlessProcessorsAreScarce(t *testing.T) {
	for processors, want := range map[int]int{minProcessors - 1: 1, minProcessors: 8} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			r := start(numbered(100, io.EOF, &calls), processors)
			_, err := r.Next()
			require.NoError(t, err)
			synctest.Wait()
			r.Stop()
			require.Equal(t, want, calls)
		})
	}
}
