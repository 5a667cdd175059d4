package main

import (
	_ "embed"
	"fmt"
	"io/fs"
	"strings"
)

// supportedVersion is the release of Go for which the edits were written.
const supportedVersion = "Go 1.27"

// addedFile is added to package runtime. It defines the functions that the edits call.
//
//go:embed exact.go.txt
var addedFile string

// An edit replaces text that must occur exactly once in a file of the standard library. In the replacement, a dollar
// sign stands for that text. No edit adds a line, so that stack traces match the toolchain's files.
type edit struct{ file, text, replacement string }

var edits = []edit{
	// A bubble holds the seed, and notes each new instant of virtual time.
	{"runtime/synctest.go", "type synctestBubble struct {", "$ exact exactState;"},
	{"runtime/synctest.go", "bubble.now = next", "$; bubble.exactAdvance()"},
	{"runtime/synctest.go", "total := bubble.total", "$; bubble.exactEnd()"},

	// These choices come from the seed.
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "exactBelow(exactSelect, uint32(norder+1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = exactBelow(exactTimer, 1<<32-1)"},
	{"runtime/rand.go", "func rand() uint64 {", "$ if b := exactBubble(); b != nil { return b.exactDraw(exactRand) };"},
	{"runtime/rand.go", "func maps_rand() uint64 {", "$ if b := exactBubble(); b != nil { return b.exactValue(exactMap, 0) };"},

	// The order of a map also depends on the keys of the hash function, which are chosen before any seed is known.
	{"internal/runtime/maps/runtime_alg.go", "hashkey[i] = uintptr(bootstrapRand())", "hashkey[i] = uintptr(uint64(i+1) * 0x9e3779b97f4a7c15)"},
	{"internal/runtime/maps/runtime_alg.go", "key[i] = bootstrapRand()", "key[i] = uint64(i+1) * 0x9e3779b97f4a7c15"},

	// The scheduler must not depend on real time, on how long the process has run, or on goroutines outside the bubble.
	{"runtime/proc.go", "func retake(now int64) uint32 {", "$ if exactScheduling() { return 0 };"},
	{"runtime/proc.go", "pp.schedtick%61 == 0 && !sched.runq.empty()", "$ && !exactScheduling()"},
	{"runtime/proc.go", "func runqput(pp *p, gp *g, next bool) {", "$ if gp.bubble == nil && exactScheduling() { next = false };"},
	{"runtime/proc.go", "const randomizeScheduler = raceenabled", "const randomizeScheduler = false"},
}

// editRuntime returns the contents of the added and the edited files by their paths in src. It fails unless all edits apply.
func editRuntime(src fs.FS) (map[string]string, error) {
	files := map[string]string{"runtime/exact.go": addedFile}
	for _, e := range edits {
		if _, read := files[e.file]; !read {
			text, err := fs.ReadFile(src, e.file)
			if err != nil {
				return nil, err
			}
			files[e.file] = string(text)
		}
		if n := strings.Count(files[e.file], e.text); n != 1 {
			return nil, fmt.Errorf("%s contains %q %d times instead of once", e.file, e.text, n)
		}
		files[e.file] = strings.Replace(files[e.file], e.text, strings.ReplaceAll(e.replacement, "$", e.text), 1)
	}
	return files, nil
}
