package main

import (
	"regexp"
	"strings"
)

// badWords lists patterns that must not appear in any text file. Each pattern contains a redundant
// character class so that it does not match its own source.
var badWords = []struct {
	pattern *regexp.Regexp
	reason  string
}{
	{regexp.MustCompile(`\b(TO[D]O|FIX[M]E|XX[X])\b`), "finish the work or file an issue instead"},
	{regexp.MustCompile(`(^|[\s"'(=])/(wor[k]|roo[t]|hom[e]/\w+|User[s]/\w+)/`), "this path is specific to one machine"},
	{regexp.MustCompile(`\bInjected\(Bu[g]`), "injected bugs belong in the patches in sim/mutants, not in production code"},
	{regexp.MustCompile(`(?i)\bbash_job[s]\b`), "this path is specific to one machine"},
}

func checkWords(s *source) []finding {
	var all []finding
	for i, line := range strings.Split(s.Text, "\n") {
		for _, w := range badWords {
			if m := w.pattern.FindString(line); m != "" && !s.allowed(i+1, "words") {
				all = append(all, finding{s.Path, i + 1, "words", strings.TrimSpace(m) + ": " + w.reason})
			}
		}
	}
	return all
}
