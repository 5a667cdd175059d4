package scale

import (
	"os"
	"slices"
	"strconv"
	"strings"
)

// firstSegment is the number with which a new log begins.
const firstSegment = 1

// segments follows the files of a node's log by their names: the status tells only what is there now.
type segments struct {
	oldest, newest int
	compressed     map[int]bool // one that comes and goes between two looks is missed
}

// look reads the folder of the log.
func (s *segments) look(dir string) error {
	files, err := os.ReadDir(dir)
	var numbers []int
	for _, f := range files {
		digits, kind, _ := strings.Cut(f.Name(), ".")
		if n, err := strconv.Atoi(digits); err == nil && (kind == "tlog" || kind == "tlx") {
			numbers = append(numbers, n)
			if kind == "tlx" {
				s.compressed[n] = true
			}
		}
	}
	if len(numbers) > 0 {
		s.oldest, s.newest = slices.Min(numbers), slices.Max(numbers)
	}
	return err
}
