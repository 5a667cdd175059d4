package main

import (
	"go/ast"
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
	{regexp.MustCompile(`(?i)\bempt[y] (the|this|that|its|their) (data )?director`), "advise moving the files away, because they may be the only copy"},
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

// reservedWords lists words that have one meaning (see docs/reference/glossary.md), together with the
// directories in which they once had another. Identifiers in those directories must not contain them.
var reservedWords = []struct {
	word, dirs *regexp.Regexp
	reason     string
}{
	{regexp.MustCompile(`[hH]istor(y|ies)`), regexp.MustCompile(`^kvstore/(archive|change|recovery)|/(changelist|chart)$`),
		"history means old MVCC versions: use branch, timeline, feed or series"},
	{regexp.MustCompile(`[aA]dmi(t|ssion)`), regexp.MustCompile(`^core$`),
		"admission means overload control: a voter is promoted, and an update is validated"},
	{regexp.MustCompile(`^Fenced$`), regexp.MustCompile(`^(core|kvstore/recovery)$`),
		"the fence belongs to forwarding: a node of a replaced cluster is obsolete"},
	{regexp.MustCompile(`^lane|Lane`), regexp.MustCompile(`^(core/(admission|replica)|kvstore|realnet/etcd)`),
		"a lane is a priority of peer messages: use worker or queue"},
	{regexp.MustCompile(`^stamp|Stamp`), regexp.MustCompile(`^realnet/(client|server/native|wire)$`),
		"a stamp is a timestamp: use log index"},
}

func checkReservedWords(s *source) []finding {
	var all []finding
	for _, r := range reservedWords {
		if !r.dirs.MatchString(s.Dir()) {
			continue
		}
		for node := range ast.Preorder(s.AST) {
			if id, ok := node.(*ast.Ident); ok && r.word.MatchString(id.Name) {
				all = append(all, s.at(id.Pos(), "words", "%s: %s", id.Name, r.reason)...)
			}
		}
	}
	return all
}
