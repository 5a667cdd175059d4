package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHistogramCountsEachResponseInItsBucket(t *testing.T) {
	recorder := NewRecorder()
	for _, micros := range []time.Duration{51, 100, 101, 900, 4999} {
		recorder.Ack(0, micros*time.Microsecond)
	}
	r := Result{Window: recorder.Take()}
	require.Equal(t, []Bucket{{100, 2}, {200, 1}, {500, 0}, {1000, 1}, {2000, 0}, {5000, 1}}, r.Histogram())
}
