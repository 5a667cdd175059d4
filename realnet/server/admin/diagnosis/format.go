package diagnosis

import (
	"fmt"
	"strings"
	"time"
)

// Duration formats d, rounded down, in the largest unit that yields a number of at least 2, for
// example "90 s" or "3 min". The minimum result is "1 s".
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", max(d/time.Second, 1))
}

// Bytes formats a size, rounded down, in the largest binary unit that yields a number of at least
// 10, for example "9216 MiB" or "10 GiB".
func Bytes(n uint64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for n >= 10<<10 && len(units) > 1 {
		n = n >> 10
		units = units[1:]
	}
	return fmt.Sprintf("%d %s", n, units[0])
}

// list joins items in the form "a, b and c".
func list(items []string) string { return join(items, " and ") }

// listOr joins items in the form "a, b or c".
func listOr(items []string) string { return join(items, " or ") }

func join(items []string, conjunction string) string {
	if len(items) < 2 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:len(items)-1], ", ") + conjunction + items[len(items)-1]
}

// pluralize returns singular if there is exactly one item, and plural otherwise.
func pluralize(items []string, singular, plural string) string {
	if len(items) == 1 {
		return singular
	}
	return plural
}
