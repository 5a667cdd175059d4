package config

// nearest returns the candidate with the smallest edit distance to word, or "" if no candidate is
// close enough to be a likely misspelling.
func nearest(word string, candidates []string) string {
	// Accept at most two edits.
	best := ""
	bestCost := 3
	for _, c := range candidates {
		if cost := distance(word, c); cost < bestCost && cost*2 < len(word)+1 {
			best = c
			bestCost = cost
		}
	}
	return best
}

// distance returns the number of insertions, deletions, substitutions and transpositions of
// adjacent bytes that are needed to turn a into b.
func distance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return 64 // skip the computation, because no option name is this long
	}
	before := make([]int, len(b)+1) // row i-2 of the distance matrix
	above := make([]int, len(b)+1)  // row i-1 of the distance matrix
	for j := range above {
		above[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(above[j]+1, row[j-1]+1, above[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before = above
		above = row
	}
	return above[len(b)]
}
