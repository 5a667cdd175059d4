package proved

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestNestedMapsAndTheirClonesBehaveLikeGoMaps(t *testing.T) {
	const low, high = -2, 6
	rapid.Check(t, func(t *rapid.T) {
		var actual [3]Map[Map[int64]]
		models := [3]map[[2]int64]int64{{}, {}, {}}
		copies := rapid.IntRange(0, len(actual)-1)
		keys := rapid.Int64Range(low, high)
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				target := copies.Draw(t, "target")
				row := keys.Draw(t, "row")
				column := keys.Draw(t, "column")
				value := rapid.Int64Range(-1, 2).Draw(t, "value")
				actual[target].Edit(row).Set(column, value)
				models[target][[2]int64{row, column}] = value
			},
			"clone": func(t *rapid.T) {
				source := copies.Draw(t, "source")
				target := copies.Draw(t, "target")
				actual[target] = actual[source].Clone()
				models[target] = maps.Clone(models[source])
			},
			"share a row": func(t *rapid.T) {
				source := copies.Draw(t, "source")
				target := copies.Draw(t, "target")
				from := keys.Draw(t, "from")
				to := keys.Draw(t, "to")
				actual[target].Set(to, actual[source].At(from))
				for column := int64(low); column <= high; column++ {
					models[target][[2]int64{to, column}] = models[source][[2]int64{from, column}]
				}
			},
			"": func(t *rapid.T) {
				for index, model := range models {
					var want, got [][3]int64
					for row := int64(low); row <= high; row++ {
						for column := int64(low); column <= high; column++ {
							value := model[[2]int64{row, column}]
							if found := actual[index].At(row).At(column); found != value {
								t.Fatalf("copy %d has %d instead of %d at [%d][%d]", index, found, value, row, column)
							}
							if value != 0 {
								want = append(want, [3]int64{row, column, value})
							}
						}
					}
					for row, columns := range actual[index].All() {
						for column, value := range columns.All() {
							got = append(got, [3]int64{row, column, value})
						}
					}
					require.Equal(t, want, got)
				}
			},
		})
	})
}

func TestNodeSetSpansItsWords(t *testing.T) {
	set := NodeSetOf(255, 64, 0, 63)
	require.Equal(t, []Node{0, 63, 64, 255}, slices.Collect(set.All()))
	require.Equal(t, 4, set.Len())
	require.True(t, set.Has(64))
	require.False(t, set.Has(-1))
	require.EqualValues(t, 255, set.next(65))
	require.EqualValues(t, noKey, set.next(256))
}
