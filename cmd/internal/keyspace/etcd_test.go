package keyspace

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// memory implements mvcc.Space.
type memory struct{ *mvcctest.Space }

func (m memory) query(_ context.Context, request mvcc.Request) (mvcc.Result, error) {
	decoded, err := mvcc.Decode(mvcc.Encode(request))
	return decodeResult(mvcc.EncodeResult(mvcc.Query(m, decoded, mvcc.MaxResultBytes)), err)
}

// execute executes an update and returns the new revision.
func (m memory) execute(t *testing.T, request mvcc.Request) int64 {
	result := mvcc.Execute(m, mvcc.Encode(request))
	require.NoError(t, result.Err())
	return result.Revision
}

// twoPages returns a key space whose listing takes two pages.
func twoPages(t *testing.T) memory {
	m := memory{&mvcctest.Space{}}
	for i := range firstPage + 1 {
		m.execute(t, mvcc.Put{Key: fmt.Sprintf("k%03d", i)})
	}
	return m
}

func TestSpanOf_ContainsTheSameKeys(t *testing.T) {
	keys := []string{"", "\x00", "\x00\x00", "\x01", "a", "a\x00", "b"}
	bounds := []client.Bound{client.Open()}
	for _, key := range keys {
		bounds = append(bounds, client.Including(key), client.Excluding(key))
	}
	for _, first := range bounds {
		for _, last := range bounds {
			span := spanOf(client.Span{First: first, Last: last})
			require.NoError(t, mvcc.Check(mvcc.Range{Span: span}))
			for _, key := range keys[1:] {
				require.Equal(t, first.AdmitsAsLower(key) && last.AdmitsAsUpper(key), span.Covers(key), "%q in %#v to %#v", key, first, last)
			}
		}
	}
}

func TestPager_ReadsAllPagesAtOneRevision(t *testing.T) {
	for lastKey, span := range map[string]client.Span{"k256": client.All(), "k000": client.All().Reversed()} {
		m := twoPages(t)
		p := newPager(&Scan{Span: span})
		page, err := p.next(t.Context(), m.query)
		require.NoError(t, err)
		require.True(t, page.More)
		m.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: lastKey}})
		page, err = p.next(t.Context(), m.query)
		require.NoError(t, err)
		require.False(t, page.More)
		require.Len(t, page.Entries, 1)
		require.Equal(t, lastKey, page.Entries[0].Key)
	}
}

func TestWatch_DeliversEveryChangeOnceAndResetsAfterACompaction(t *testing.T) {
	m := twoPages(t)
	failures, outages := 0, 0
	steps := []struct {
		want string
		then func()
	}{
		{`"" reset: 256 changes from set k000`, func() {
			m.execute(t, mvcc.Put{Key: "k256"})
			failures = 1
		}},
		{`"258": 1 changes from set k256`, func() {
			m.execute(t, mvcc.Put{Key: "other"})
			m.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: "k", End: "k256"}})
			failures = 1
		}},
		{`"259": 1 changes from set k256`, func() {}},
		{`"261": 256 changes from delete k000`, func() {
			m.execute(t, mvcc.Put{Key: "k1"})
			m.execute(t, mvcc.Compact{Revision: m.execute(t, mvcc.Put{Key: "k2"})})
		}},
		{`"263" reset: 3 changes from set k1 (the changes after revision 261 have been compacted)`, func() {}},
	}
	w := &etcdWatch{span: client.Prefix("k"), onOutage: func(error) { outages++ }}
	w.query = func(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
		if failures > 0 {
			failures--
			return mvcc.Result{}, client.ErrNoMaster
		}
		return m.query(ctx, request)
	}
	w.yield = func(b Batch, _ error) bool {
		if len(b.Changes) == 0 {
			return true
		}
		got := fmt.Sprintf("%q", b.Token)
		if b.Reset {
			got += " reset"
		}
		got += fmt.Sprintf(": %d changes from %v %s", len(b.Changes), b.Changes[0].Kind, b.Changes[0].Key)
		if b.Gap != "" {
			got += " (" + b.Gap + ")"
		}
		require.Equal(t, steps[0].want, got)
		steps[0].then()
		steps = steps[1:]
		return len(steps) > 0
	}
	require.Equal(t, errStopped, w.run(t.Context(), ""))
	require.Equal(t, 2, outages)
}

func TestExplain_AnOCamlNodeDoesNotMeanAMissingKey(t *testing.T) {
	unknownCommand := &client.Error{Code: command.CodeNotFound, Message: "67: command not found", Err: client.ErrNotFound}
	require.Equal(t, errOCaml, explain("GET", "k", unknownCommand))
}

func TestDeleteInSteps_ReportsAnInterruptionAndCanBeRepeated(t *testing.T) {
	m := twoPages(t)
	m.execute(t, mvcc.Put{Key: "j"})
	m.execute(t, mvcc.Put{Key: "l"})
	updates := 0
	update := func(_ context.Context, request mvcc.Request) (mvcc.Result, error) {
		updates++
		if updates == 2 {
			return mvcc.Result{}, &client.Error{Err: client.ErrOutcomeUnknown}
		}
		return mvcc.Execute(m, mvcc.Encode(request)), nil
	}
	_, _, err := deleteInSteps(t.Context(), "k", m.query, update)
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
	require.ErrorContains(t, err, "after at least 256 keys")

	deleted, _, err := deleteInSteps(t.Context(), "k", m.query, update)
	require.NoError(t, err)
	require.EqualValues(t, 1, deleted)
	left, err := m.query(t.Context(), mvcc.Range{Span: spanOf(client.All())})
	require.NoError(t, err)
	require.EqualValues(t, 2, left.Count)
}
