package ahead

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// numbered produces the given number of pieces and then end. The length of a piece reveals its number.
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
		for _, pieces := range []int{0, 1, 4, 5, 11} {
			calls := 0
			r := Start(numbered(pieces, end, &calls))
			for number := 1; number <= pieces; number++ {
				piece, err := r.Next()
				require.NoError(t, err)
				require.Equal(t, BatchBytes/4+number, len(piece))
			}
			for range 2 {
				_, err := r.Next()
				require.Equal(t, end, err)
			}
			r.Stop()
			require.Equal(t, pieces+1, calls)
		}
	}
}

func TestReader_HoldsTwoBatchesForAStalledConsumerAndSkipsNoneAfterStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		r := Start(numbered(100, io.EOF, &calls))
		_, err := r.Next()
		require.NoError(t, err)
		synctest.Wait()
		r.Stop()
		require.Equal(t, 8, calls)
		returned := 0
		for ; err == nil; _, err = r.Next() {
			returned++
		}
		require.Equal(t, io.ErrClosedPipe, err)
		require.Equal(t, 4, returned)
	})
}
