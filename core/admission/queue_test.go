package admission

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func skipNothing(any) Skip { return SkipNothing }

// serve takes n entries, pushes each one again, and returns the total cost served for each path.
func serve(q *Queue, n int) map[Path]int64 {
	served := map[Path]int64{}
	for range n {
		e := q.Next(skipNothing)
		cost := e.cost
		q.Take(e)
		served[e.Value.(Path)] += cost
		q.Push(e.Value.(Path), cost, e.Value)
	}
	return served
}

func TestQueue_SharesAreEqualAtEveryLevel(t *testing.T) {
	var q Queue
	lone := Path{Client: "lone"}
	small := Path{Client: "busy", Class: Small, Conn: 1}
	large := []Path{{Client: "busy", Class: Large, Conn: 1}, {Client: "busy", Class: Large, Conn: 2}}
	q.Push(lone, 3000, lone)
	q.Push(small, 1000, small)
	for range 100 {
		q.Push(large[0], 100_000, large[0])
	}
	q.Push(large[1], 70_000, large[1])
	served := serve(&q, 50_000)
	require.InEpsilon(t, served[lone]/2, served[small], 0.05)
	require.InEpsilon(t, served[lone]/4, served[large[0]], 0.05)
	require.InEpsilon(t, served[lone]/4, served[large[1]], 0.05)
}

func TestQueue_NewConnectionsDoNotStarveAnOldOne(t *testing.T) {
	var q Queue
	q.Push(Path{}, 1000, uint64(0))
	q.Push(Path{}, 1000, uint64(0))
	served := 0
	for conn := uint64(1); conn < 20; conn++ {
		q.Push(Path{Conn: conn}, 1000, conn)
		e := q.Next(skipNothing)
		q.Take(e)
		if e.Value == uint64(0) {
			served++
		}
	}
	require.Equal(t, 2, served)
}

func TestQueue_WorkThatDelayedNobodyIsNotHeldAgainstAClient(t *testing.T) {
	var q Queue
	a, b := Path{Client: "a"}, Path{Client: "b"}
	for range 1000 {
		q.Charge(a, 10_000)
	}
	q.Push(a, 1000, a)
	q.Push(b, 1000, b)
	served := serve(&q, 100)
	require.InDelta(t, 10_000, served[b]-served[a], 2000, "only the last charge remains")
}

func TestQueue_ASkippedFlowSavesNoCredit(t *testing.T) {
	var q Queue
	skipped, other := Path{Client: "skipped"}, Path{Client: "other"}
	q.Push(skipped, 1000, skipped)
	for range 1000 {
		q.Push(other, 1000, other)
		q.Take(q.Next(func(p any) Skip {
			if p == skipped {
				return SkipClient
			}
			return SkipNothing
		}))
	}
	q.Push(other, 1000, other)
	served := serve(&q, 100)
	require.InDelta(t, served[other], served[skipped], 4000)
}

func TestQueue_ForgetsIdleFlows(t *testing.T) {
	var q Queue
	for k := range 100_000 {
		p := Path{Client: fmt.Sprint(k)}
		q.Take(q.Push(p, 1, k))
		q.Charge(p, 1<<40)
	}
	require.Less(t, len(q.root.children), 3*maxDebtors)
}

func TestQueue_ACheapEntryDoesNotWaitForARoundOfCostlyOnes(t *testing.T) {
	var q Queue
	for conn := range uint64(20) {
		q.Push(Path{Conn: conn}, 1_000_000, conn)
	}
	q.Push(Path{Conn: 20}, 1000, 20)
	require.EqualValues(t, 20, q.Next(skipNothing).Value)
}
