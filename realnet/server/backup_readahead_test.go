package server

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// numberedExport returns chunks whose last key is their number. Its last chunk fails with err, if that is set.
type numberedExport struct {
	core.RevocableExport
	chunk  []byte
	chunks int
	err    error
	reads  int
}

func (e *numberedExport) Read(after []byte, begin bool, _ int) (chunk, last []byte, done bool, err error) {
	e.reads++
	number := byte(1)
	if !begin {
		number = after[0] + 1
	}
	if int(number) == e.chunks && e.err != nil {
		return nil, nil, false, e.err
	}
	return e.chunk, []byte{number}, int(number) == e.chunks, nil
}

func TestReadAhead_ReturnsEveryChunkBeforeTheEndOrTheError(t *testing.T) {
	for _, failure := range []error{nil, errors.New("unreadable")} {
		for _, chunks := range []int{1, 4, 5, 11} {
			source := &numberedExport{chunk: make([]byte, readAheadBytes/4), chunks: chunks, err: failure}
			e := &readAheadExport{RevocableExport: source}
			for number := 1; number < chunks; number++ {
				_, last, done, err := e.Read(nil, number == 1, 0)
				require.NoError(t, err)
				require.False(t, done)
				require.Equal(t, []byte{byte(number)}, last)
			}
			_, _, done, err := e.Read(nil, chunks == 1, 0)
			require.Equal(t, failure, err)
			require.Equal(t, failure == nil, done)
			e.stop()
			require.Equal(t, chunks, source.reads)
		}
	}
}

func TestReadAhead_HoldsTwoBatchesForAReaderThatHasStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &numberedExport{chunk: make([]byte, readAheadBytes), chunks: 100}
		e := &readAheadExport{RevocableExport: source}
		_, _, _, err := e.Read(nil, true, 0)
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, 2, source.reads)
		e.stop()
		require.Equal(t, 2, source.reads)
	})
}
