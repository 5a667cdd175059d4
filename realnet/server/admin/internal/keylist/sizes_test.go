package keylist

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// measure makes Charge interrupt every third key, like a Gate that has no capacity for another scan.
func measure(t *testing.T, r Reader, space Space, prefix string) (rows []string) {
	calls := 0
	r.Charge = func(int) bool {
		calls++
		return calls%3 != 0
	}
	tally := &Tally{Space: space, Total: PrefixSize{Prefix: []byte(prefix)}}
	for !tally.Done {
		require.NoError(t, r.Measure(tally))
	}
	for _, p := range tally.Rows() {
		rows = append(rows, fmt.Sprintf("%s %d %d kB", p.Prefix, p.Keys, p.Bytes/1000))
	}
	return rows
}

func TestMeasure_FindsAFewLargeValuesAmongManySmallOnes(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		updates := []command.Update{put(space.Other(), "other", strings.Repeat("v", 1e6))}
		for i := range 20 {
			updates = append(updates, put(space, fmt.Sprint("/app/small/", i), ""))
		}
		updates = append(updates, put(space, "/app/blobs/eu/1", strings.Repeat("v", 900_000)), // only the latest value counts
			put(space, "/app/blobs/eu/1", strings.Repeat("v", 300_000)), put(space, "/app/blobs/eu/2", strings.Repeat("v", 200_000)),
			put(space, "ovs_disk_1", strings.Repeat("v", 2000)), put(space, "ovs_disk_2", strings.Repeat("v", 2000)))
		r := readerAfter(t, updates...)
		require.Equal(t, []string{" 24 504 kB", "/app/ 22 500 kB", "/app/blobs/eu/ 2 500 kB", "/app/blobs/eu/1 1 300 kB",
			"/app/blobs/eu/2 1 200 kB", "ovs_disk_ 2 4 kB", "/app/small/ 20 0 kB"}, measure(t, r, space, ""))
		require.Equal(t, []string{"ov 2 4 kB", "ovs_disk_ 2 4 kB", "ovs_disk_1 1 2 kB", "ovs_disk_2 1 2 kB"}, measure(t, r, space, "ov"))
		require.Equal(t, []string{"none 0 0 kB"}, measure(t, r, space, "none"))
	})
}

func TestMeasure_NeedsTheRightToReadTheWholePrefix(t *testing.T) {
	inBothSpaces(t, func(t *testing.T, space Space) {
		r := readerAfter(t, append(putKeys(space, "mine/a", "secret/a"), command.AddUser{Name: "guest"},
			command.GrantRole{User: "guest", Grant: command.Grant{Role: command.RoleRead, Prefix: "mine/"}})...)
		r.User = "guest"
		require.Equal(t, []string{"mine/ 1 0 kB", "mine/a 1 0 kB"}, measure(t, r, space, "mine/"))
		for _, prefix := range []string{"", "mine", "secret/", "\xff"} {
			tally := &Tally{Space: space, Total: PrefixSize{Prefix: []byte(prefix)}}
			require.ErrorContains(t, r.Measure(tally), "guest lacks the role", prefix)
			require.Zero(t, tally.Total.Keys)
		}
	})
}

func TestTally_AgreesWithCountingEveryPrefix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.MapOf(rapid.StringMatching(`[ab/]{0,6}`), rapid.Int64Range(1, 100)).Draw(t, "sizes")
		keys := slices.Sorted(maps.Keys(sizes))
		var tally Tally
		for _, key := range keys {
			tally.add(key, sizes[key])
		}
		tally.closeLongerThan(0)
		sum := func(prefix string) (p PrefixSize) {
			for _, key := range keys {
				if key == prefix || strings.HasSuffix(prefix, "/") && strings.HasPrefix(key, prefix) {
					p.Keys++
					p.Bytes += sizes[key]
				}
			}
			p.Prefix = []byte(prefix)
			return p
		}
		smallest := int64(0)
		for _, p := range tally.Largest {
			require.Equal(t, sum(string(p.Prefix)), p)
			if len(tally.Largest) == maxLargest {
				smallest = p.Bytes
			}
		}
		for _, key := range keys {
			for end := range len(key) {
				want := sum(key[:end+1])
				isListed := func(p PrefixSize) bool {
					return p.Keys == want.Keys && strings.HasPrefix(string(p.Prefix), key[:end+1])
				}
				require.True(t, want.Bytes <= smallest || slices.ContainsFunc(tally.Largest, isListed), "%q", want.Prefix)
			}
		}
	})
}
