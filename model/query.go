package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func query(s state, q command.Query) command.QueryResult {
	switch q := q.(type) {
	case command.Get:
		value := s.get(q.Key)
		if !value.Some {
			return command.Refused(command.CodeNotFound, command.NotFoundText)
		}
		return command.QueryResult{Value: value.Bytes}
	case command.Exists:
		return command.QueryResult{Found: s.get(q.Key).Some}
	case command.Assert:
		return asserted(same(s.get(q.Key), q.Value), q.Key)
	case command.AssertExists:
		return asserted(s.get(q.Key).Some, q.Key)
	case command.MultiGet:
		return multiGet(s, q.Keys)
	case command.MultiGetOption:
		var a command.QueryResult
		for _, key := range q.Keys {
			a.Options = append(a.Options, s.get(key))
		}
		return a
	case command.Range:
		return command.QueryResult{Keys: lowest(between(s, q.First, q.Last), int(q.Max)).keys()}
	case command.RangeEntries:
		return command.QueryResult{Entries: entries(lowest(between(s, q.First, q.Last), int(q.Max)))}
	case command.RevRangeEntries:
		return command.QueryResult{Entries: entries(highest(between(s, q.Low, q.High), int(q.Max)))}
	case command.PrefixKeys:
		with := s.only(func(key string) bool { return strings.HasPrefix(key, q.Prefix) })
		return command.QueryResult{Keys: lowest(with, int(q.Max)).keys()}
	case command.KeyCount:
		return command.QueryResult{Count: int64(len(s))}
	default:
		panic(fmt.Sprintf("model: unknown query %T", q))
	}
}

func asserted(holds bool, key string) command.QueryResult {
	if holds {
		return command.QueryResult{}
	}
	return command.Refused(command.CodeAssertionFailed, key)
}

func multiGet(s state, keys []string) command.QueryResult {
	for _, key := range slices.Backward(keys) {
		if !s.get(key).Some {
			return command.Refused(command.CodeNotFound, key)
		}
	}
	var a command.QueryResult
	for _, key := range keys {
		a.Values = append(a.Values, s.get(key).Bytes)
	}
	return a
}

// between returns the pairs whose keys lie within the bounds. An unset lower bound excludes the
// empty key unless it is marked Inclusive. An unset upper bound excludes nothing.
func between(s state, first, last command.Bound) state {
	return s.only(func(key string) bool {
		switch {
		case !first.Some && !first.Inclusive && key == "":
			return false
		case first.Some && key < first.Key:
			return false
		case first.Some && !first.Inclusive && key == first.Key:
			return false
		case last.Some && key > last.Key:
			return false
		case last.Some && !last.Inclusive && key == last.Key:
			return false
		}
		return true
	})
}

// lowest returns the first limit pairs, or all pairs if limit is negative.
func lowest(s state, limit int) state {
	if limit >= 0 && limit < len(s) {
		return s[:limit]
	}
	return s
}

// highest returns the last limit pairs in descending order, or all pairs if limit is negative.
func highest(s state, limit int) state {
	down := slices.Clone(s)
	slices.Reverse(down)
	return lowest(down, limit)
}
