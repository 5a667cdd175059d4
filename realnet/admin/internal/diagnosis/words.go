package diagnosis

import (
	"fmt"
	"strings"
	"time"
)

// Duration writes a duration in the largest unit of which it has two, rounded down; at least "1 s".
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

// Bytes writes a size in the largest binary unit of which it has ten, rounded down.
func Bytes(n uint64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for n >= 10<<10 && len(units) > 1 {
		n = n >> 10
		units = units[1:]
	}
	return fmt.Sprintf("%d %s", n, units[0])
}

// list writes "a, b and c".
func list(items []string) string { return join(items, " and ") }

// listOr writes "a, b or c".
func listOr(items []string) string { return join(items, " or ") }

func join(items []string, conjunction string) string {
	if len(items) < 2 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:len(items)-1], ", ") + conjunction + items[len(items)-1]
}

// choose returns the words that fit the number of items.
func choose(items []string, singular, plural string) string {
	if len(items) == 1 {
		return singular
	}
	return plural
}

// splitNext splits a node's sentence from the next step that it names, if any.
func splitNext(text string) (what, next string) {
	what, next, _ = strings.Cut(text, ". Next: ")
	return what, next
}
